"""Drives kazoo for `zkpeer conform client`: commands on standard input, JSON lines out.

Arguments: the servers and the session timeout in milliseconds.
"""

import json
import sys
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.protocol.states import KazooState, KeeperState

SERVERS, TIMEOUT_MS = sys.argv[1:3]
EVENTS = {"CREATED": 1, "DELETED": 2, "CHANGED": 3, "CHILD": 4}
ENDS = {KeeperState.EXPIRED_SESSION: "expired", KeeperState.AUTH_FAILED: "authFailed"}
printing = threading.Lock()


def say(**line):
    with printing:
        print(json.dumps(line), flush=True)


def changed(state):
    if state == KazooState.CONNECTED:
        say(state="connected")
    elif state == KazooState.SUSPENDED:
        say(state="disconnected")
    elif client.client_state in ENDS:
        say(state=ENDS[client.client_state])


def fired(event):
    if event.type in EVENTS:  # others tell about the connection
        say(event=EVENTS[event.type], path=event.path)


def error_of(error):
    return getattr(error, "code", None) or repr(error)


def start(verb, words):
    """Starts a request. Returns its future and what its result says; None: no such verb."""
    path = words[0] if words else ""
    watch = fired if words[1:] == ["watch"] else None
    data = words[1].encode() if len(words) > 1 else b""
    if verb == "create":
        return client.create_async(path, data), lambda made: {"path": made}
    if verb == "delete":
        return client.delete_async(path), lambda _: {}
    if verb == "exists":
        return client.exists_async(path, watch), lambda stat: {"exists": stat is not None}
    if verb == "get":
        return client.get_async(path, watch), lambda got: {"data": got[0].decode()}
    if verb == "set":
        return client.set_async(path, data), lambda stat: {"version": stat.version}
    if verb == "children":
        return client.get_children_async(path, watch), lambda names: {"children": names}
    if verb == "auth":
        return client.add_auth_async(path, words[1]), lambda _: {}
    if verb == "multi":
        transaction = client.transaction()
        for word in words:
            kind, path = word.split(":")
            transaction.create(path) if kind == "create" else transaction.delete(path)
        return transaction.commit_async(), lambda results: {
            "errors": [
                result.code if isinstance(result, KazooException) else 0 for result in results
            ]
        }
    return None


def carry_out(to, verb, words):
    if verb == "close":
        client.stop()
        return say(to=to)
    started = start(verb, words)
    if started is None:
        return say(to=to, unknown=True)
    future, shown = started

    def ended(result):
        try:
            say(to=to, **shown(result.get()))
        except Exception as error:
            say(to=to, error=error_of(error))

    future.rawlink(ended)


client = KazooClient(hosts=SERVERS, timeout=int(TIMEOUT_MS) / 1000)
client.add_listener(changed)
client.start_async()
for line in sys.stdin:
    number, verb, *words = line.split()
    try:
        carry_out(int(number), verb, words)
    except Exception as error:
        say(to=int(number), error=error_of(error))
