"""Uses each of kazoo's recipes as an application would, and says whether it did its job.

tests/support/applications/programs.ts describes the arguments and the output.
"""

import logging
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

from kazoo.client import KazooClient
from kazoo.recipe.cache import TreeCache

WAIT = 8
LIMIT = 40
start = ThreadPoolExecutor(100).submit


def dial(address):
    client = KazooClient(hosts=address, timeout=30)
    client.start(timeout=LIMIT)
    return client


def say(line):
    os.write(1, (line + "\n").encode())


def check(is_right, what):
    if not is_right:
        raise AssertionError("expected " + what)


def until(is_right, what):
    deadline = time.monotonic() + WAIT
    while not is_right():
        check(time.monotonic() < deadline, what)
        time.sleep(0.1)


class Trial:
    """A method for each recipe, with its name."""

    def __init__(self, name, address):
        self.name, self.path = name, "/%s/recipe" % name
        self.one, self.two = dial(address), dial(address)
        self.reconnected = threading.Semaphore(0)
        for client in (self.one, self.two):
            client.add_listener(self.note)

    def note(self, state):
        if state == "CONNECTED":
            self.reconnected.release()

    def reconnect(self):
        say(self.name + " cut")
        for _ in range(2):
            check(self.reconnected.acquire(timeout=2 * WAIT), "new connections")
        time.sleep(1)  # what a recipe reads again now must not hide a lost watch

    def lock(self, first, second):
        check(first.acquire(timeout=WAIT), "the free lock")
        check(not second.acquire(blocking=False), "one holder")
        waiting = start(second.acquire, timeout=LIMIT)
        self.reconnect()
        first.release()
        check(waiting.result(WAIT), "the released lock")

    def Lock(self):
        self.lock(self.one.Lock(self.path), self.two.Lock(self.path))

    def ReadLock(self):
        self.lock(self.one.WriteLock(self.path), self.two.ReadLock(self.path))

    def WriteLock(self):
        self.lock(self.one.ReadLock(self.path), self.two.WriteLock(self.path))

    def Semaphore(self):
        self.lock(self.one.Semaphore(self.path), self.two.Semaphore(self.path))

    def Election(self):
        leaders, end = [], threading.Event()

        def lead(name):
            leaders.append(name)
            end.wait()

        start(self.one.Election(self.path).run, lead, "one")
        until(lambda: leaders, "a leader")
        start(self.two.Election(self.path).run, lead, "two")
        self.reconnect()
        end.set()
        until(lambda: leaders == ["one", "two"], "the next leader")

    def Barrier(self):
        barrier = self.one.Barrier(self.path)
        barrier.create()
        self.reconnect()  # kazoo drops the watch of a client that waits
        waiting = start(self.two.Barrier(self.path).wait, LIMIT)
        time.sleep(1)
        barrier.remove()
        check(waiting.result(WAIT), "an open barrier")

    def DoubleBarrier(self):
        first, second = (client.DoubleBarrier(self.path, 2) for client in (self.one, self.two))
        self.reconnect()  # kazoo drops the watch of a client that waits
        for step, is_in in (("enter", True), ("leave", False)):
            early = start(getattr(first, step))
            time.sleep(1)
            start(getattr(second, step)).result(WAIT)
            early.result(WAIT)
            check(first.participating == second.participating == is_in, "that both " + step)

    def Counter(self):
        first, second = self.one.Counter(self.path), self.two.Counter(self.path)
        first += 1
        self.reconnect()
        second += 1
        check(first.value == 2, "the sum")

    def Queue(self):
        self.one.Queue(self.path).put(b"item")
        self.reconnect()
        queue = self.two.Queue(self.path)
        check([queue.get(), queue.get()] == [b"item", None], "the item, once")

    def LockingQueue(self):
        giver, taker = self.one.LockingQueue(self.path), self.two.LockingQueue(self.path)
        self.reconnect()  # kazoo drops the watch of a client that waits
        taking = start(taker.get, LIMIT)
        time.sleep(1)
        giver.put(b"item")
        check(taking.result(WAIT) == b"item" and taker.consume(), "the item")
        check(len(giver) == 0, "an empty queue")

    def Party(self):
        ann, bob = self.one.Party(self.path, "ann"), self.two.Party(self.path, "bob")
        ann.join()
        bob.join()
        self.reconnect()
        bob.leave()
        check(list(ann) == ["ann"], "one member")

    def SetPartitioner(self):
        self.reconnect()  # a partitioner gives up its share at it
        part = self.one.SetPartitioner(self.path, {1, 2}, time_boundary=0.5)
        part.wait_for_acquire(WAIT)
        check(part.acquired and sorted(part) == [1, 2], "the whole set")
        self.two.SetPartitioner(self.path, {1, 2}, identifier="two", time_boundary=0.5)
        until(lambda: part.release, "a new division")
        part.release_set()
        until(lambda: part.acquired and len(list(part)) == 1, "half of the set")

    def NonBlockingLease(self):
        minute = timedelta(seconds=60)
        check(self.one.NonBlockingLease(self.path, minute, identifier="one"), "the free lease")
        self.reconnect()
        check(not self.two.NonBlockingLease(self.path, minute, identifier="two"), "one holder")
        check(self.one.NonBlockingLease(self.path, minute, identifier="one"), "a longer lease")

    def DataWatch(self):
        seen = []
        self.one.DataWatch(self.path, lambda data, stat: seen.append(data))
        outside.create(self.path, b"1", makepath=True)
        until(lambda: b"1" in seen, "the new node")
        self.reconnect()
        outside.set(self.path, b"2")
        until(lambda: b"2" in seen, "the new data")

    def ChildrenWatch(self):
        seen = []
        outside.ensure_path(self.path)
        self.one.ChildrenWatch(self.path, seen.append)
        self.reconnect()
        outside.create(self.path + "/a")
        until(lambda: ["a"] in seen, "the new child")

    def TreeCache(self):
        child = self.path + "/a"
        outside.ensure_path(self.path)
        cache = TreeCache(self.one, self.path)
        cache.start()
        time.sleep(1)
        outside.create(child)
        until(lambda: cache.get_data(child), "the new node")
        self.reconnect()
        outside.set(child, b"2")
        until(lambda: cache.get_data(child).data == b"2", "the new data")
        outside.delete(child)
        until(lambda: cache.get_data(child) is None, "that the node is gone")


def report(name, address):
    trial = Trial(name, address)
    try:
        start(getattr(trial, name)).result(LIMIT)
        say(name + " ok")
    except Exception as error:
        say("%s failed: %r" % (name, error))
    trial.one.stop()
    trial.two.stop()


logging.disable(logging.CRITICAL)
# Looks and writes past the proxy, so its requests are not those of a recipe.
outside = dial(sys.argv[1])
for one in [start(report, *arg.split("=")) for arg in sys.argv[2:]]:
    one.result()
os._exit(0)
