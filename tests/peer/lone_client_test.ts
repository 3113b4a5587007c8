// Which requests a server answers without waiting for other events. The links have no sockets. If a
// reply is there as soon as its request is delivered, the request had a turn of its own.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { LONE_AFTER, SHARED_EVERY } from "../../lib/server/peer/links/lone_client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { frameOf } from "../support/planted_faults/faulty_client.ts";
import { existsFrame, withClients } from "./socketless.ts";

/** A write that fails, after its flush. */
const deleteFrame = () =>
  frameOf((out) => {
    out.int(1);
    out.int(OpCode.delete);
    out.ustring("/missing");
    out.int(-1);
  });

describe("a client that sends alone", () => {
  it("is answered at once after a few requests, and lets other events pass regularly", () =>
    withClients(async (client) => {
      await client.becomeLone();
      for (let nth = LONE_AFTER + 1; nth <= 3 * SHARED_EVERY; nth++) {
        assert.equal(await client.ask(), nth % SHARED_EVERY !== 0, `request ${nth}`);
      }
    }));

  it("shares its turns again when another client sends", () =>
    withClients(async (one, other) => {
      await one.becomeLone();
      await other.becomeLone();
      assert.equal(await one.ask(), false);
    }));

  it("shares its turns again after two requests in one chunk", () =>
    withClients(async (client) => {
      await client.becomeLone();
      assert.equal(await client.ask(Buffer.concat([existsFrame(), existsFrame()])), false);
      await client.becomeLone();
      assert.equal(client.send(), true);
    }));

  it("shares its turns again after a request that did not wait for a reply", () =>
    withClients(async (client) => {
      await client.becomeLone();
      client.send(deleteFrame());
      await client.ask();
      await client.becomeLone();
    }));

  it("joins a turn that another event has begun", () =>
    withClients(async (client, other) => {
      await client.becomeLone();
      other.handler.drained();
      assert.deepEqual([await client.ask(), client.send()], [false, true]);
    }));
});
