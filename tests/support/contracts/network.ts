// What every implementation of Network must do. The suite runs on the host's sockets and on the
// simulator's links.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Address } from "../../../lib/base/address.ts";
import { Fault } from "../../../lib/base/errors.ts";
import type { Closable, Link, LinkHandler, Network } from "../../../lib/ports.ts";

export interface NetworkUnderTest {
  readonly network: Network;
  /** An address of this network to listen on; port 0 uses a free one. */
  readonly host: string;
  /** A name that resolves to `host`, and a name without an address. */
  readonly name: string;
  readonly unknownName: string;
  /** Lets time pass until the condition is true; rejects if that takes too long. */
  until(condition: () => boolean): Promise<void>;
  close(): void;
}

/** One end of a link, with everything that its handler received. */
class End {
  readonly link: Link;
  received: number[] = [];
  drained = 0;
  ended = 0;
  closed: (Fault | null)[] = [];

  constructor(link: Link, hearsEnd: boolean) {
    this.link = link;
    const handler: LinkHandler = {
      bytes: (chunk) => {
        assert.equal(this.closed.length, 0, "no bytes after closed");
        assert.equal(chunk.constructor, Uint8Array, "a plain Uint8Array");
        for (const byte of chunk) this.received.push(byte);
      },
      drained: () => void (this.drained += 1),
      closed: (why) => void this.closed.push(why),
    };
    link.attach(hearsEnd ? { ...handler, ended: () => void (this.ended += 1) } : handler);
  }
}

class Harness {
  readonly under: NetworkUnderTest;
  readonly accepted: Link[] = [];
  readonly #toClose: Closable[] = [];

  constructor(under: NetworkUnderTest) {
    this.under = under;
  }

  async listen(): Promise<Address> {
    const { network, host, until } = this.under;
    const heard: (Address | Fault)[] = [];
    const listener = network.listen(
      { host, port: 0 },
      (link) => void this.accepted.push(link),
      (bound) => void heard.push(bound),
    );
    this.#toClose.push(listener);
    assert.equal(heard.length, 0, "never from within the call");
    await until(() => heard.length > 0);
    const bound = heard[0];
    if (bound instanceof Fault) throw bound;
    return bound;
  }

  async dial(to: Address, within = 30_000): Promise<Link | Fault> {
    const heard: (Link | Fault)[] = [];
    this.under.network.dial(to, within, (link) => void heard.push(link));
    assert.equal(heard.length, 0, "never from within the call");
    await this.under.until(() => heard.length > 0);
    assert.equal(heard.length, 1, "called once");
    return heard[0];
  }

  /** The two ends of a new link: first the side that dialled. */
  async pair(hearsEnd = false): Promise<[End, End]> {
    const at = await this.listen();
    const link = await this.dial(at);
    if (link instanceof Fault) throw link;
    await this.under.until(() => this.accepted.length > 0);
    const near = new End(link, hearsEnd);
    const far = new End(this.accepted[0], hearsEnd);
    this.#toClose.push({ close: () => near.link.destroy() }, { close: () => far.link.destroy() });
    return [near, far];
  }

  stopListening(): void {
    this.#toClose[0].close();
  }

  close(): void {
    for (const each of this.#toClose) each.close();
    this.under.close();
  }
}

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

const laws: Record<string, (harness: Harness) => void | Promise<void>> = {
  "bytes arrive in order on both sides": async (harness) => {
    const [near, far] = await harness.pair();
    assert.equal(near.link.write(bytes(1, 2)), true);
    near.link.write(bytes(3));
    far.link.write(bytes(9, 8));
    await harness.under.until(() => far.received.length === 3 && near.received.length === 2);
    assert.deepEqual(far.received, [1, 2, 3]);
    assert.deepEqual(near.received, [9, 8]);
  },
  "both ends know each other's address": async (harness) => {
    const [near, far] = await harness.pair();
    assert.deepEqual(near.link.remote, far.link.local);
    assert.deepEqual(near.link.local, far.link.remote);
    assert.equal(near.link.remote.host, harness.under.host);
  },
  "bytes that came before the handler was attached are not lost": async (harness) => {
    const at = await harness.listen();
    const link = await harness.dial(at);
    assert.ok(!(link instanceof Fault));
    link.write(bytes(4, 5));
    const other = new End(link, false);
    await harness.under.until(() => harness.accepted.length > 0);
    const far = new End(harness.accepted[0], false);
    await harness.under.until(() => far.received.length === 2);
    assert.deepEqual(far.received, [4, 5]);
    other.link.destroy();
    far.link.destroy();
  },
  "end sends the rest, then both sides are closed normally": async (harness) => {
    const [near, far] = await harness.pair();
    const large = new Uint8Array(3_000_000).map((_, i) => i * 7);
    near.link.write(large);
    near.link.end();
    await harness.under.until(() => near.closed.length > 0 && far.closed.length > 0);
    assert.equal(far.received.length, large.length);
    assert.ok(far.received.every((byte, i) => byte === large[i]));
    assert.deepEqual([near.closed, far.closed], [[null], [null]]);
  },
  "a handler with ended() may still answer": async (harness) => {
    const [near, far] = await harness.pair(true);
    near.link.write(bytes(1));
    near.link.end();
    await harness.under.until(() => far.ended > 0);
    assert.deepEqual(far.received, [1]);
    assert.deepEqual(far.closed, [], "a half-open link is not closed");
    far.link.write(bytes(2, 3));
    far.link.end();
    await harness.under.until(() => near.closed.length > 0 && far.closed.length > 0);
    assert.deepEqual(near.received, [2, 3]);
    assert.equal(far.ended, 1);
    assert.deepEqual([near.closed, far.closed], [[null], [null]]);
  },
  "a handler without ended() still sends what it was writing": async (harness) => {
    const [near, far] = await harness.pair();
    far.link.write(new Uint8Array(500_000).fill(6));
    near.link.write(bytes(1)); // Deno 2.9 closes both directions if a link ends before it sent a byte
    near.link.end();
    await harness.under.until(() => near.closed.length > 0 && far.closed.length > 0);
    assert.equal(near.received.length, 500_000);
    assert.deepEqual([near.closed, far.closed], [[null], [null]]);
  },
  "destroy does not call its own handler, and the other one at most with a fault": async (
    harness,
  ) => {
    const [near, far] = await harness.pair();
    near.link.destroy();
    await harness.under.until(() => far.closed.length > 0);
    assert.deepEqual(near.closed, []);
    assert.equal(far.closed.length, 1);
    far.link.write(bytes(1)); // goes nowhere, and must not fail
    near.link.write(bytes(1));
  },
  "a destroyed link sends nothing more": async (harness) => {
    const [near, far] = await harness.pair();
    near.link.destroy();
    near.link.write(bytes(1));
    await harness.under.until(() => far.closed.length > 0);
    assert.deepEqual(far.received, []);
  },

  "a link that is held after it began to read passes on neither bytes nor the end": async (
    harness,
  ) => {
    const [near, far] = await harness.pair(true);
    far.link.hold(true);
    near.link.write(bytes(1));
    near.link.end();
    far.link.write(bytes(2));
    await harness.under.until(() => near.received.length === 1);
    assert.deepEqual([far.received, far.ended], [[], 0]);
    far.link.hold(false);
    assert.deepEqual(far.received, [], "never from within the call");
    await harness.under.until(() => far.ended === 1);
    assert.deepEqual(far.received, [1]);
  },
  "a held link slows down the other side until it is released": async (harness) => {
    const [near, far] = await harness.pair();
    far.link.hold(true);
    const chunk = new Uint8Array(1 << 20).fill(1);
    let sent = 0;
    while (near.link.write(chunk)) {
      sent += chunk.length;
      assert.ok(sent < 1 << 28, "writing must be held back at some point");
      await harness.under.until(() => true);
    }
    sent += chunk.length;
    assert.ok(near.link.queued > 0);
    assert.equal(near.drained, 0);
    const heldAt = far.received.length;
    assert.ok(heldAt < sent);
    far.link.hold(false);
    await harness.under.until(() => near.drained > 0 && far.received.length === sent);
    assert.equal(near.drained, 1);
    assert.equal(near.link.queued, 0);
    assert.equal(near.link.write(bytes(1)), true);
  },
  "if nobody listens, dial returns a fault of the link": async (harness) => {
    const at = await harness.listen();
    harness.stopListening();
    const refused = await harness.dial(at);
    assert.ok(refused instanceof Fault && refused.code === "LINK", String(refused));
    assert.ok(refused.message.includes(String(at.port)), refused.message);
  },
  "a name is resolved": async (harness) => {
    const at = await harness.listen();
    const link = await harness.dial({ host: harness.under.name, port: at.port });
    if (link instanceof Fault) throw link;
    link.destroy();
  },
  "an unknown name is a fault of the name": async (harness) => {
    const fault = await harness.dial({ host: harness.under.unknownName, port: 1 });
    assert.ok(fault instanceof Fault && fault.code === "RESOLVE", String(fault));
  },
  "done is not called for a dial that was closed": async (harness) => {
    const at = await harness.listen();
    let heard = 0;
    harness.under.network.dial(at, 5000, () => void (heard += 1)).close();
    const link = await harness.dial(at);
    assert.ok(!(link instanceof Fault));
    link.destroy();
    assert.equal(heard, 0);
  },
  "a port in use is named in the fault": async (harness) => {
    const at = await harness.listen();
    const heard: (Address | Fault)[] = [];
    harness.under.network.listen(at, () => {}, (bound) => void heard.push(bound));
    await harness.under.until(() => heard.length > 0);
    const fault = heard[0];
    assert.ok(fault instanceof Fault && fault.code === "PORT_IN_USE", String(fault));
    assert.ok(fault.message.includes(String(at.port)), fault.message);
  },
  "closing a listener keeps its links": async (harness) => {
    const [near, far] = await harness.pair();
    harness.stopListening();
    near.link.write(bytes(7));
    await harness.under.until(() => far.received.length === 1);
    assert.deepEqual(far.closed, []);
  },
  "a later handler replaces the first": async (harness) => {
    const [near, far] = await harness.pair();
    near.link.write(bytes(1));
    await harness.under.until(() => far.received.length === 1);
    const next = new End(far.link, false);
    near.link.write(bytes(2));
    await harness.under.until(() => next.received.length === 1);
    assert.deepEqual([far.received, next.received], [[1], [2]]);
  },
};

/** The simulated network has no receive window, so no bytes wait in its sockets. */
const lawsOfSockets: typeof laws = {
  "abort resets the link, so the other side does not get what was still on its way": async (
    harness,
  ) => {
    const [near, far] = await harness.pair();
    near.link.write(bytes(1));
    await harness.under.until(() => far.received.length > 0);
    near.link.hold(true);
    for (let i = 0; i < 30; i++) far.link.write(new Uint8Array(100_000));
    near.link.write(bytes(2));
    await harness.under.until(() => far.received.length > 1);
    far.link.abort();
    near.link.hold(false);
    await harness.under.until(() => near.closed.length > 0);
    assert.ok(near.received.length < 1_000_000, `${near.received.length} bytes arrived`);
    assert.deepEqual(far.closed, []);
  },
};

/** Registers a test for each rule. `name` is the implementation. */
export function networkContract(name: string, make: () => NetworkUnderTest, isReal = true): void {
  for (const [claim, law] of Object.entries({ ...laws, ...isReal && lawsOfSockets })) {
    test(`${name}: ${claim}`, async () => {
      const harness = new Harness(make());
      try {
        await law(harness);
      } finally {
        harness.close();
      }
    });
  }
}
