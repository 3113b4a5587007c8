// Which watches our client sets, shares among readers, sets again after a reconnect, and removes.
// The servers here send just what a test needs. dialogue.ts explains scripts.

import assert from "node:assert/strict";
import { createServer, type Socket } from "node:net";
import { describe, it } from "node:test";
import { ZkClient } from "../../lib/client/client.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import { HostClock } from "../../lib/host/clock.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";
import {
  readRequestHeader,
  readSetWatches,
  writeReplyHeader,
} from "../../lib/codec/records/client.ts";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import {
  readConnectRequest,
  writeConnectResponse,
  writeWatchEvent,
} from "../../lib/codec/wire/client.ts";
import { FrameSplitter } from "../../lib/codec/wire/frames.ts";
import { until } from "../support/until.ts";
import { Dialogue, frame, outcomeOf, scripted } from "./dialogue.ts";

const DATA_CHANGED = 3;
const welcome = (): Uint8Array =>
  frame((out) =>
    writeConnectResponse(out, {
      protocolVersion: 0,
      timeOut: 10_000,
      sessionId: 7n,
      passwd: new Uint8Array(16),
    }, false)
  );
/** The data of a znode, with a stat of zeros. */
const dataReply = (xid: number): Uint8Array =>
  frame((out) => {
    writeReplyHeader(out, { xid, zxid: 5n, err: 0 });
    out.buffer(new Uint8Array(1));
    for (let i = 0; i < 68; i++) out.byte(0);
  });

/** Accepts one connection after another. `answer` returns the bytes to send as one chunk. */
async function serve(
  answer: (xid: number, op: number, body: Input) => Uint8Array | null,
): Promise<{ port: number; sockets: Socket[]; close: () => void }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    const frames = new FrameSplitter(1 << 20);
    let isWelcome = false;
    socket.on("error", () => {
      // The client may close the connection in any way.
    });
    socket.on("data", (chunk: Uint8Array) => {
      frames.push(new Uint8Array(chunk));
      for (let next = frames.next(); next !== null; next = frames.next()) {
        const input = new Input(next);
        if (!isWelcome) {
          readConnectRequest(input);
          socket.write(welcome());
          isWelcome = true;
          continue;
        }
        const { xid, type } = readRequestHeader(input);
        const said = answer(xid, type, input);
        if (said !== null) socket.write(said);
      }
    });
  });
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done));
  const at = server.address();
  const port = typeof at === "object" && at !== null ? at.port : 0;
  return { port, sockets, close: () => server.close() };
}

it("a watch that fires in the chunk of its reply is not set again, others are", async () => {
  const rearmed: string[] = [];
  const events: string[] = [];
  const server = await serve((xid, op, body) => {
    if (op === OpCode.setWatches) {
      rearmed.push(...readSetWatches(body).dataWatches?.map((path) => path ?? "") ?? []);
      return frame((out) => writeReplyHeader(out, { xid, zxid: 5n, err: 0 }));
    }
    if (op !== OpCode.getData) return null;
    const fires = body.ustring() === "/fires";
    const event = frame((out) => writeWatchEvent(out, 6n, DATA_CHANGED, "/fires"));
    return fires ? new Uint8Array([...dataReply(xid), ...event]) : dataReply(xid);
  });
  const client = new ZkClient(new HostNetwork(), new HostClock(), {
    servers: [{ host: "127.0.0.1", port: server.port }],
    timeoutMs: 10_000,
    retryMs: 10,
    onEvent: ({ path }) => events.push(path ?? ""),
  });
  try {
    await client.get("/waits", true);
    await client.get("/fires", true);
    await until(() => events.length === 1, "the event");
    for (const socket of server.sockets) socket.destroy();
    await until(() => rearmed.length > 0, "watches that are set again");
    assert.deepEqual(rearmed, ["/waits"]);
    assert.deepEqual(events, ["/fires"]);
  } finally {
    client.abandon();
    server.close();
  }
});

for (
  const [what, ask] of [
    ["an auth", (client: ZkClient) => client.auth("digest", new Uint8Array(3))],
    ["a request", (client: ZkClient) => client.get("/")],
  ] as const
) {
  it(`${what} of a client that is abandoned in the same turn ends as lost`, async () => {
    const server = await serve(() => null);
    const client = new ZkClient(new HostNetwork(), new HostClock(), {
      servers: [{ host: "127.0.0.1", port: server.port }],
    });
    try {
      await client.connected();
      const asked = ask(client);
      client.abandon();
      await assert.rejects(asked, { code: ErrorCode.CONNECTIONLOSS });
      await assert.rejects(ask(client), { code: ErrorCode.SESSIONEXPIRED });
    } finally {
      server.close();
      for (const socket of server.sockets) socket.destroy();
    }
  });
}

/** What a loop over the stream has got so far, and how it has ended. */
function loopOver(stream, shown = ({ type, path }) => `${type} ${path}`) {
  const got = [];
  const end = outcomeOf((async () => {
    for await (const value of stream) got.push(value && shown(value));
    return "ended";
  })());
  return () => [...got.splice(0), end.now].map(String).join(", ");
}

describe("the next link gets", () => {
  const [DATA, CHILD] = ["dataWatches=/r/a", "childWatches=/r/a"];
  for (
    const [call, script, rearmed] of [
      ["get", "getData /r/a watch; ! children /r/a", DATA],
      ["get", "getData /r/a watch; ! deleted /r/a", ""],
      ["get", "getData /r/a watch → NONODE", ""],
      ["exists", "exists /r/a watch", DATA],
      ["exists", "exists /r/a watch → NONODE", "existWatches=/r/a"],
      ["exists", "exists /r/a watch → NONODE; ! created /r/a", ""],
      ["exists", "exists /r/a watch → NOAUTH", ""],
      ["children", "getChildren /r/a watch; ! changed /r/a", CHILD],
      ["children", "getChildren /r/a watch; ! children /r/a", ""],
      ["childrenWithStat", "getChildren2 /r/a watch; ! deleted /r/a", ""],
      ["addWatch", "addWatch /r/a mode=1; ! deleted /r/a", "persistentRecursiveWatches=/r/a"],
      ["addWatch", "addWatch /r/a mode=1 → NOAUTH", ""],
    ]
  ) {
    it(
      `${rearmed || "no watch"} after ${script}`,
      scripted(async (talk, zk) => {
        await talk.ends(zk[call]("/a", true), `${script}; ! lost`);
        assert.equal(talk.rearmed, rearmed);
      }, { root: "/r" }),
    );
  }

  const ALL = ["data", "exist", "child", "persistent", "persistentRecursive"];
  for (const [at, gone] of [["child"], ["data", "exist"], ALL, [ALL[3]], [ALL[4]]].entries()) {
    it(
      `all but ${gone} after removeWatches of type ${at + 1}`,
      scripted(async (talk, zk) => {
        for (const kind of ALL) zk.session.arm(kind, "/");
        await talk.ends(
          zk.removeWatches("/", { type: at + 1 }),
          `removeWatches / type=${at + 1}; ! lost`,
        );
        const left = ALL.filter((kind) => !gone.includes(kind));
        assert.equal(talk.rearmed, left.map((kind) => `${kind}Watches=/`).join(" "));
      }),
    );
  }
});

describe("readers of events", () => {
  it(
    "share the widest watch, and each gets the events of its own",
    scripted(async (talk, zk) => {
      const streams = [zk.watch("/"), zk.watch("/", { recursive: true }), zk.watch("/")];
      const [flat, deep] = streams.map((stream) => loopOver(stream));
      await talk.play(`addWatch / mode=0; addWatch / mode=1; addWatch / mode=1
      ! created /; ! created /a; ! children /; ! children /; ! children /
      ! changed /a; ! deleted /a/b`);
      assert.equal(flat(), "created /, children /, children /, children /, waits");
      assert.equal(deep(), "created /, created /a, changed /a, deleted /a/b, waits");
      for (const stream of streams) await talk.play().then(() => stream.close());
      await talk.play("removeWatches / type=3 → NOWATCHER; ! lost");
      assert.equal(talk.rearmed, "");
    }),
  );

  it(
    "get missed when their watch was set late or again, and fail if it is refused",
    scripted(async (talk, zk) => {
      const got = loopOver(zk.watch("/a"));
      const SET = "addWatch /a mode=0";
      await talk.play(`${SET} → THROTTLEDOP; + 10; ${SET}; ! created /a/b; ! lost`);
      assert.equal(talk.rearmed, "persistentWatches=/a");
      await talk.ends(zk.get("/a"), "getData /a");
      await talk.ends(zk.removeWatches("/a"), `removeWatches /a type=3; ${SET}`);
      await talk.ends(zk.addWatch("/a", true), `addWatch /a mode=1; ${SET} → NOAUTH`);
      assert.equal(got(), "missed /a, missed /a, missed /a, NOAUTH");
    }),
  );

  it("get nothing for the first link, an unknown event or one without a path", async () => {
    const talk = new Dialogue({ root: "/r" });
    const got = loopOver(talk.zk.watch("/"));
    await talk.play("addWatch /r mode=0");
    for (const [type, path] of [[5, "/r"], [DATA_CHANGED, null]]) {
      talk.links[0].handler.bytes(frame((out) => writeWatchEvent(out, -1n, type, path)));
    }
    await talk.play();
    assert.deepEqual([got(), talk.errors], ["waits", []]);
  });

  it(
    "leave no watch if they close before it is set",
    scripted(async (talk, zk) => {
      for (const answer of ["OK", "THROTTLEDOP"]) {
        const watch = zk.watch("/a", { recursive: true });
        watch.close();
        const script = `addWatch /a mode=1 → ${answer}; removeWatches /a type=3; ! lost`;
        assert.equal(await talk.ends(watch.ready, script), undefined);
        assert.equal(talk.rearmed, "");
      }
      assert.equal(
        await talk.ends(zk.watch("/a", { signal: AbortSignal.abort("no") }).next()),
        "no",
      );
    }),
  );

  it(
    "leave the watch of addWatch, until the user has removed it",
    scripted(async (talk, zk) => {
      await talk.ends(zk.addWatch("/a"), "addWatch /a mode=0");
      for (const [type, removal] of [[1, ""], [3, "removeWatches /a type=3"]]) {
        await talk.ends(zk.removeWatches("/a", { type }), `removeWatches /a type=${type}`);
        zk.watch("/a").close();
        await talk.play(`addWatch /a mode=0; ${removal}`);
      }
    }),
  );

  it(
    "get their watch back after a watch of the membership",
    scripted(async (talk, zk) => {
      const [SET, READ] = ["addWatch /zookeeper/config mode=0", "getData /zookeeper/config"];
      zk.watch("/zookeeper/config");
      await talk.ends(zk.getConfig(), `${SET}; ${READ}`);
      await talk.ends(zk.getConfig({ watch: true }), `${READ} watch; ${SET}`);
    }),
  );
});

for (const [script, end] of [["", "ended"], ["! expired", "SESSIONEXPIRED"]]) {
  it(
    `streams are ${end} with their client, and later ones fail`,
    scripted(async (talk, zk) => {
      const start = () =>
        [zk.watch("/a"), zk.watchChildren("/b")].map((it) => loopOver(it, String));
      const early = start();
      await talk.play(`addWatch /a mode=0; getChildren /b watch → names=b,a; ${script}`);
      await talk.ends(zk.close());
      const loops = [...early, ...start()];
      await talk.play();
      assert.deepEqual(loops.map((got) => got()), [
        end,
        `a,b, ${end}`,
        "SESSIONEXPIRED",
        "SESSIONEXPIRED",
      ]);
    }),
  );
}

describe("a stream of values", () => {
  const [READ, ASKS_AGE] = ["getData /a watch", "exists /zookeeper/config"];
  /** Opens a stream of /a and closes it. The script is what must follow. */
  const glance = async (talk, script) => {
    const stream = talk.zk.watchData("/a");
    await talk.play(READ);
    stream.close();
    await talk.play(script);
  };

  it(
    "gives a value only if it differs, and misses no new znode",
    scripted(async (talk, zk) => {
      const got = loopOver(zk.watchData("/a"), ({ stat }) => stat.mzxid);
      await talk.play(`${READ} → NONODE; exists /a watch; ${READ}; ! lost; ${READ}`);
      await talk.ends(zk.removeWatches("/a"), `removeWatches /a type=3; ${READ} → mzxid=1`);
      await talk.play(`! deleted /a; ${READ} → NONODE; exists /a watch → NONODE`);
      assert.equal(got(), "0, 1, null, waits");
    }),
  );

  it(
    "sets a watch of its own only where a wider one does not serve it",
    scripted(async (talk, zk) => {
      const OWN = `${READ}; getChildren /a watch`;
      zk.watchData("/a");
      zk.watchChildren("/a");
      await talk.play(OWN);
      const flat = zk.watch("/a");
      await talk.play("addWatch /a mode=0; ! changed /a; getData /a; getChildren /a");
      const deep = zk.watch("/a", { recursive: true });
      const BOTH = "getData /a; getChildren /a watch";
      await talk.play(`addWatch /a mode=1; getChildren /a watch
      ! created /a/b; ${BOTH}; ! children /a; ${BOTH}`);
      flat.close();
      deep.close();
      await talk.play(`removeWatches /a type=3; ${OWN}`);
    }),
  );

  it(
    "leaves its watch to another stream, and to addWatch",
    scripted(async (talk, zk) => {
      const other = zk.watchData("/a");
      await talk.play(READ);
      await glance(talk, "");
      await talk.ends(zk.addWatch("/a"), "addWatch /a mode=0");
      zk.watch("/a").close();
      await talk.play(`addWatch /a mode=0; ${READ}`);
      other.close();
      await talk.play(ASKS_AGE);
    }),
  );

  it(
    "leaves a wider watch that was set while it closed",
    scripted(async (talk, zk) => {
      const stream = zk.watchData("/a");
      await talk.play(READ);
      stream.close();
      await talk.ends(zk.watch("/a").ready, `${ASKS_AGE}; addWatch /a mode=0`);
    }),
  );

  it(
    "asks only servers that can remove a watch to do so",
    scripted(async (talk) => {
      await glance(talk, `${ASKS_AGE} → NONODE`);
      await glance(talk, `${ASKS_AGE} → NOAUTH; removeWatches /a type=3 → NOWATCHER`);
      await glance(talk, `${ASKS_AGE}; removeWatches /a type=3 → UNIMPLEMENTED`);
      await glance(talk, `${ASKS_AGE}; ! lost`);
      assert.equal(talk.rearmed, "");
    }),
  );

  it(
    "leaves the user's own watches, and removes the rest as they end",
    scripted(async (talk, zk) => {
      await talk.ends(zk.childrenWithStat("/a", { watch: true }), "getChildren2 /a watch");
      await talk.ends(zk.get("/a", true), READ);
      await glance(talk, `${ASKS_AGE}; ! children /a; ${ASKS_AGE}; removeWatches /a type=1`);
      await talk.ends(
        zk.removeWatches("/a", { type: 1 }),
        "removeWatches /a type=1; ! children /a",
      );
      const REST = `${ASKS_AGE}; removeWatches /a type=3`;
      await talk.ends(zk.removeWatches("/a", { type: 2 }), `removeWatches /a type=2; ${REST}`);
      await talk.ends(zk.get("/a", true), `${READ}; ! changed /a`);
      // A read without a reply counts as a watch, until it fails.
      const stream = zk.watchChildren("/a");
      await talk.play("getChildren /a watch");
      stream.close();
      const script =
        `${ASKS_AGE}; ! changed /b; ${READ} → NONODE; removeWatches /a type=1; ${REST}`;
      await talk.ends(zk.get("/a", true), script);
    }),
  );
});
