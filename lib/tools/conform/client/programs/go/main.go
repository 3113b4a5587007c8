// Command client drives go-zookeeper for `zkpeer conform client`: commands on standard input, JSON
// lines out. Arguments: the servers and the session timeout in milliseconds.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
)

type line map[string]interface{}

type quiet struct{}

func (quiet) Printf(string, ...interface{}) {}

var (
	printing sync.Mutex
	open     = zk.WorldACL(zk.PermAll)
	states   = map[zk.State]string{
		zk.StateHasSession:   "connected",
		zk.StateDisconnected: "disconnected",
		zk.StateExpired:      "expired",
		zk.StateAuthFailed:   "authFailed",
	}
	codes = map[error]int{
		zk.ErrConnectionClosed: -4,
		zk.ErrBadArguments:     -8,
		zk.ErrAPIError:         -100,
		zk.ErrNoNode:           -101,
		zk.ErrNoAuth:           -102,
		zk.ErrBadVersion:       -103,
		zk.ErrNodeExists:       -110,
		zk.ErrNotEmpty:         -111,
		zk.ErrSessionExpired:   -112,
		zk.ErrAuthFailed:       -115,
	}
)

func say(said line) {
	text, err := json.Marshal(said)
	if err != nil {
		panic(err)
	}
	printing.Lock()
	defer printing.Unlock()
	fmt.Println(string(text))
}

func codeOf(err error) interface{} {
	for known, code := range codes {
		if errors.Is(err, known) {
			return code
		}
	}
	code := 0
	if _, failed := fmt.Sscanf(err.Error(), "unknown error: %d", &code); failed == nil {
		return code
	}
	return err.Error()
}

func watch(events <-chan zk.Event) {
	for event := range events {
		if event.Type > 0 { // others tell about the connection
			say(line{"event": event.Type, "path": event.Path})
		}
	}
}

// Carries out one command. Without an answer, there is no such command.
func answer(conn *zk.Conn, verb string, words []string) (line, error) {
	path, more := "", ""
	if len(words) > 0 {
		path = words[0]
	}
	if len(words) > 1 {
		more = words[1]
	}
	isWatched := more == "watch"
	var events <-chan zk.Event
	defer func() {
		if events != nil {
			go watch(events)
		}
	}()
	switch verb {
	case "create":
		made, err := conn.Create(path, []byte(more), 0, open)
		return line{"path": made}, err
	case "delete":
		return line{}, conn.Delete(path, -1)
	case "exists":
		if !isWatched {
			exists, _, err := conn.Exists(path)
			return line{"exists": exists}, err
		}
		exists, _, fired, err := conn.ExistsW(path)
		events = fired
		return line{"exists": exists}, err
	case "get":
		if !isWatched {
			data, _, err := conn.Get(path)
			return line{"data": string(data)}, err
		}
		data, _, fired, err := conn.GetW(path)
		events = fired
		return line{"data": string(data)}, err
	case "set":
		stat, err := conn.Set(path, []byte(more), -1)
		if err != nil {
			return nil, err
		}
		return line{"version": stat.Version}, nil
	case "children":
		if !isWatched {
			children, _, err := conn.Children(path)
			return line{"children": children}, err
		}
		children, _, fired, err := conn.ChildrenW(path)
		events = fired
		return line{"children": children}, err
	case "auth":
		return line{}, conn.AddAuth(path, []byte(more))
	case "multi":
		return multi(conn, words)
	case "close":
		conn.Close()
		return line{}, nil
	}
	return nil, nil
}

func multi(conn *zk.Conn, words []string) (line, error) {
	parts := []interface{}{}
	for _, word := range words {
		kind, path, _ := strings.Cut(word, ":")
		if kind == "create" {
			parts = append(parts, &zk.CreateRequest{Path: path, Acl: open})
		} else {
			parts = append(parts, &zk.DeleteRequest{Path: path, Version: -1})
		}
	}
	results, err := conn.Multi(parts...)
	if len(results) == 0 {
		return nil, err
	}
	said := []interface{}{}
	for _, result := range results {
		if result.Error == nil {
			said = append(said, 0)
		} else {
			said = append(said, codeOf(result.Error))
		}
	}
	return line{"errors": said}, nil
}

func main() {
	if strings.Contains(os.Args[1], "/") {
		os.Exit(127) // it has no root path
	}
	timeout, err := strconv.Atoi(os.Args[2])
	if err != nil {
		panic(err)
	}
	servers := strings.Split(os.Args[1], ",")
	conn, events, err := zk.Connect(
		servers, time.Duration(timeout)*time.Millisecond, zk.WithLogger(quiet{}))
	if err != nil {
		panic(err)
	}
	go func() {
		for event := range events {
			if state, ok := states[event.State]; ok && event.Type == zk.EventSession {
				say(line{"state": state})
			}
		}
	}()
	input := bufio.NewReader(os.Stdin)
	for {
		text, err := input.ReadString('\n')
		if err != nil {
			return
		}
		words := strings.Fields(text)
		to, err := strconv.Atoi(words[0])
		if err != nil {
			panic(err)
		}
		go func() {
			said, err := answer(conn, words[1], words[2:])
			switch {
			case err != nil:
				say(line{"to": to, "error": codeOf(err)})
			case said == nil:
				say(line{"to": to, "unknown": true})
			default:
				said["to"] = to
				say(said)
			}
		}()
	}
}
