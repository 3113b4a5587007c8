# Locks below a parent whose sequence counter is full, before and after the reset that the manual
# shows. The same Lock objects must go on working. Usage: HOSTS PATH CODE

import sys

from kazoo.client import KazooClient

hosts, path, reset = sys.argv[1:]
zk, other = clients = [KazooClient(hosts, timeout=30) for _ in range(2)]
for client in clients:
    client.start(60)
locks = [client.Lock(path) for client in clients]
before = zk.get(path)[0], zk.get_acls(path)[0]


def holders():
    return sum(lock.acquire(blocking=False) for lock in locks)


def release():
    for lock in locks:
        lock.release()


# With equal numbers, the order of the names decides, and those are random.
most = 0
for _ in range(60):
    locks = [client.Lock(path) for client in clients]
    most = holders()
    if most == 2:
        break
    release()
print("holders:", most)
exec(reset)
release()
exec(reset)
print("kept:", before == (zk.get(path)[0], zk.get_acls(path)[0]))
print("holders:", holders(), locks[0].node[-10:])
for client in clients:
    client.stop()
