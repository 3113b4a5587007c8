// A simulated ensemble whose zkpeers keep their clients, and clients that record all that they notice.

import assert from "node:assert/strict";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { SimClients } from "../client/sim_clients.ts";

export const TIMEOUT_MS = 10_000;

export class HeldClients extends SimClients {
  /** The details of each log line about a hold, by member. */
  holds = new Map();
  syncs = [];

  constructor({ settings, ...options } = {}) {
    super({ settings: { maxClientHoldTime: "5000", ...settings }, ...options });
    this.cluster.observer.syncing = (_, by) => this.syncs.push(by);
    this.cluster.observer.noted = (node, { text, detail: { heldMs: _, ...detail } }) => {
      if (text === "clients have waited for a leader") this.holds.set(node, detail);
    };
    this.leader = this.cluster.leader();
    this.others = this.cluster.nodes.filter((node) => node !== this.leader);
  }

  /** A client that begins at `node`. `seen` gets its changes of state, and its events. */
  async at(node, { moves = false, nodes = moves ? this.cluster.nodes : [node], ...options } = {}) {
    const seen = [];
    const onEvent = ({ type, path }) => seen.push(`event ${type} ${path}`);
    for (;;) {
      const zk = this.client({ timeoutMs: TIMEOUT_MS, onEvent, ...options }, nodes);
      await zk.connected();
      if (zk.server.host === node.host) {
        zk.onStateChange((state) => seen.push(state));
        return Object.assign(zk, { seen });
      }
      await zk.close();
    }
  }

  async until(claim, limitMs = 30_000) {
    const end = this.world.now + limitMs;
    while (!claim()) {
      assert.ok(this.world.now < end, `not in time: ${claim}; ${this.cluster.status()}`);
      await this.sleep(1);
    }
  }

  /** Resets the links of a member to the others, and refuses new ones. Returns the repair. */
  isolate({ host }) {
    const { internet, nodes } = this.cluster;
    for (const other of nodes) if (other.host !== host) internet.separate(host, other.host);
    return () => internet.healAll();
  }

  /** Isolates a server while the others replace their leader twice. */
  async missEpoch(node) {
    const repair = this.isolate(node);
    for (let i = 0; i < 2; i++) {
      const leader = this.cluster.leader();
      leader.crash();
      leader.start();
      await this.until(() => this.cluster.leader() !== null);
    }
    repair();
  }

  /** Resolves to the refusal, or null. */
  stepDown(successor = null, node = this.cluster.leader()) {
    return new Promise((done) => {
      const tell = (refusal) => this.own.after(0, () => done(refusal));
      node.proc.run(() => node.peer.ensemble.stepDown.ask(successor, tell));
    });
  }

  allServe = () => this.until(() => this.cluster.nodes.every((n) => !n.isUp || n.peer.server));
}

/** The body of a test. */
export const held = (story, options) => () => new HeldClients(options).run(story);

export const LOST = { code: ErrorCode.CONNECTIONLOSS };

export const OBSERVER_OF_FOLLOWER = { observers: 1, settings: { observerMasterPort: "2191" } };
