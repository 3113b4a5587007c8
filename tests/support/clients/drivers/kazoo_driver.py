"""The driver of kazoo. tests/support/libraries/driver.ts has the protocol."""

import os
import sys

from kazoo.client import KazooClient, KazooState

STATES = {
    KazooState.CONNECTED: "connected",
    KazooState.SUSPENDED: "disconnected",
    KazooState.LOST: "expired",
}
sessions = {}


def say(*words):
    os.write(1, (" ".join(words) + "\n").encode())


def open_session(name, timeout_ms, address):
    # By default the pause between two attempts doubles, and would decide the longest wait.
    retry = {"max_tries": -1, "max_delay": 1}
    zk = sessions[name] = KazooClient(address, timeout=timeout_ms / 1000, connection_retry=retry)
    zk.add_listener(lambda state: say(name, STATES[state]))
    zk.start_async()


def ask(name, verb, number, path):
    def changed(event):
        if event.type == "CHANGED":
            say(name, "event", event.path)

    zk = sessions[name]
    if verb == "take":
        result = zk.create_async(path, ephemeral=True)
    elif verb == "write":
        result = zk.set_async(path, b"")
    else:
        result = zk.get_async(path, changed if verb == "watch" else None)
    result.rawlink(lambda done: say(name, "ok" if done.successful() else "failed", number))


for line in sys.stdin:
    name, verb, number, text = line.split()
    if verb == "open":
        open_session(name, int(number), text)
    else:
        ask(name, verb, number, text)
os._exit(0)
