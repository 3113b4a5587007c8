# Locks below a parent whose sequence counter is full, before and after the reset that the manual
# shows. The same Lock objects must go on working. Usage: HOSTS PATH CODE

import sys

from kazoo.client import KazooClient
from kazoo.security import READ_ACL_UNSAFE, make_digest_acl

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
release()
# Without the right ADMIN, the ACL comes with a hidden password, which must not be written back.
zk.delete(path)
zk.create(path, acl=[make_digest_acl("app", "secret", all=True), *READ_ACL_UNSAFE])
try:
    exec(reset)
except AssertionError as refusal:
    print("refused:", refusal)
for client in clients:
    client.stop()
