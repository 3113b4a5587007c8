"""Drives aiozk for `zkpeer conform client`, with the commands `create` and `get` only."""

import asyncio
import json
import sys

from aiozk import ZKClient

STATES = {"suspended": "disconnected", "lost": "expired"}


def say(**line):
    print(json.dumps(line), flush=True)


async def carry_out(zk, to, verb, path="", data="", *_):
    try:
        if verb == "create":
            say(to=to, path=await zk.create(path, data))
        elif verb == "get" and data == "":
            say(to=to, data=(await zk.get_data(path)).decode())
        else:
            say(to=to, unknown=True)
    except Exception as error:
        say(to=to, error=repr(error))


async def main(servers, timeout_ms):
    if "/" in servers:
        sys.exit(127)
    zk = ZKClient(servers, session_timeout=int(timeout_ms) / 1000)
    transition_to = zk.session.state.transition_to
    zk.session.state.transition_to = lambda to: (transition_to(to), say(state=STATES.get(to, to)))
    await zk.start()
    tasks = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        number, *words = line.split()
        tasks.append(asyncio.create_task(carry_out(zk, int(number), *words)))


asyncio.run(main(*sys.argv[1:3]))
