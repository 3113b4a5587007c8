"""The clients of one trial, on kazoo. Each line of the output is `event MILLISECONDS WHAT WHO`.

    clients.py holder SESSION_MS REST_MS SERVER...   holds the lock until it is killed
    clients.py others SESSION_MS REST_MS SERVER...   waits for the lock; writes and idles at each server

The clients of the lock begin at the first server. figures.ts reads the events.
"""

import contextlib
import logging
import os
import sys
import threading
import time
import traceback

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ConnectionLoss, SessionExpiredError, SessionMovedError

part, session_ms, rest_ms, *servers = sys.argv[1:]
BROKEN = (ConnectionLoss, SessionExpiredError, SessionMovedError)


def tell(what, who="-"):
    # One write for each line, because the threads share the file.
    os.write(1, f"event {time.time() * 1000:.0f} {what} {who}\n".encode())


def connect(first):
    """By default kazoo's pauses between tries grow and are random, which would hide the servers' times."""
    zk = KazooClient(
        ",".join(servers[first:] + servers[:first]),
        timeout=int(session_ms) / 1000,
        randomize_hosts=False,
        connection_retry={"max_tries": -1, "delay": 0.2, "backoff": 1, "max_jitter": 0},
    )
    zk.start(timeout=120)
    return zk


def watched(first, who):
    zk = connect(first)
    words = {KazooState.SUSPENDED: "disconnected", KazooState.LOST: "expired"}
    zk.add_listener(lambda state: tell(words[state], who) if state in words else None)
    return zk


def write(zk, who):
    while True:
        # A write that fails before it is sent would not be in doubt.
        while not zk.connected:
            time.sleep(0.01)
        try:
            zk.set(f"/{who}", b"x" * 100)
            tell("wrote", who)
        except BROKEN:
            tell("doubted", who)
        time.sleep(int(rest_ms) / 1000)


def wait_for_lock(zk):
    while True:
        try:
            if zk.Lock("/lock").acquire():
                return tell("locked")
        except BROKEN:
            time.sleep(0.1)


def hold():
    zk = connect(0)
    zk.Lock("/lock").acquire()
    tell("ready")
    # Its session's timeout then counts from its death, and not from some ping before that.
    while True:
        with contextlib.suppress(*BROKEN):
            zk.exists("/lock")
        time.sleep(0.1)


def be_others():
    threading.Thread(target=wait_for_lock, args=(connect(0),)).start()
    for first in range(len(servers)):
        watched(first, f"idler{first}")
        zk = watched(first, f"writer{first}")
        zk.create(f"/writer{first}")
        threading.Thread(target=write, args=(zk, f"writer{first}")).start()
    tell("ready")
    threading.Event().wait()


def end_process(kind, error, trace):
    """The trial must not go on without one of its clients."""
    traceback.print_exception(kind, error, trace)
    os._exit(1)


logging.disable(logging.WARNING)
sys.excepthook = end_process
threading.excepthook = lambda failure: end_process(*failure[:3])
{"holder": hold, "others": be_others}[part]()
