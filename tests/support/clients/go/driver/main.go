// The driver of go-zookeeper. tests/support/libraries/driver.ts has the protocol.
package main

import (
	"fmt"
	"time"

	"github.com/go-zookeeper/zk"
)

var states = map[zk.State]string{
	zk.StateHasSession:   "connected",
	zk.StateDisconnected: "disconnected",
	zk.StateExpired:      "expired",
}

func open(name string, timeoutMs int, address string) *zk.Conn {
	told := func(event zk.Event) {
		if event.Type == zk.EventNodeDataChanged {
			fmt.Println(name, "event", event.Path)
		} else if state, ok := states[event.State]; ok && event.Type == zk.EventSession {
			fmt.Println(name, state)
		}
	}
	timeout := time.Duration(timeoutMs) * time.Millisecond
	conn, _, err := zk.Connect([]string{address}, timeout, zk.WithEventCallback(told))
	if err != nil {
		panic(err)
	}
	return conn
}

func ask(conn *zk.Conn, name, verb string, number int, path string) {
	var err error
	switch verb {
	case "take":
		_, err = conn.Create(path, nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll))
	case "write":
		_, err = conn.Set(path, nil, -1)
	case "watch":
		_, _, _, err = conn.GetW(path)
	default:
		_, _, err = conn.Get(path)
	}
	if err == nil {
		fmt.Println(name, "ok", number)
	} else {
		fmt.Println(name, "failed", number)
	}
}

func main() {
	sessions := map[string]*zk.Conn{}
	for {
		var name, verb, text string
		var number int
		if _, err := fmt.Scanln(&name, &verb, &number, &text); err != nil {
			return
		}
		if verb == "open" {
			sessions[name] = open(name, number, text)
		} else {
			go ask(sessions[name], name, verb, number, text)
		}
	}
}
