"""Logs in with SASL, and prints what the server lets each user do.

Arguments: the server, then `user:password` for each client. Without a password, the user has a
Kerberos ticket or a key table.
"""

import sys
from queue import Queue

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import AuthFailedError, NoAuthError
from kazoo.security import make_acl


def log_in(client):
    """Connects, and raises AuthFailedError if the server refuses the login.

    kazoo reports a connection before it logs in. If the refusal comes quickly, `start()` reports a
    time-out instead. A listener runs before the login, so its request always gets the real result.
    """
    requests = Queue()

    def on_state(state):
        if state == KazooState.CONNECTED:
            requests.put(client.exists_async("/"))

    client.add_listener(on_state)
    client.start_async()
    requests.get(timeout=20).get(timeout=20)


hosts, *users = sys.argv[1:]
path = "/kazoo"
for login in users:
    user, _, password = login.partition(":")
    options = {"mechanism": "DIGEST-MD5", "username": user, "password": password}
    if not password:
        options = {"mechanism": "GSSAPI", "principal": user}
    client = KazooClient(hosts, sasl_options=options)
    try:
        log_in(client)
        if not client.exists(path):
            client.create(path, user.encode(), acl=[make_acl("sasl", user, all=True)])
        print(login, "reads", client.get(path)[0].decode())
    except (AuthFailedError, NoAuthError) as error:
        print(login, type(error).__name__)
    finally:
        client.stop()
        client.close()
