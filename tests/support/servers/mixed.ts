// An ensemble of real Java servers and servers of ours, which are started, killed and restarted in
// the same way. Built on java_ensemble.ts (configuration) and zkpeer.ts (our process).

import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { ZkClient } from "../../../lib/client/client.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/network.ts";
import { fourLetter, type TestServer } from "./java.ts";
import { type Ensemble, ensemble, type EnsembleOptions, type MemberSpec } from "./java_ensemble.ts";
import { type Launch, startZkpeer } from "./zkpeer.ts";

/** `external` stands for a server of ours, as in java_ensemble.ts. */
export const OURS = "external";

export class Mixed {
  readonly layout: Ensemble;
  /** What runs as our members. */
  launch: Launch = {};
  readonly #ours = new Map<number, TestServer>();

  constructor(layout: Ensemble) {
    this.layout = layout;
  }

  /** Writes the configurations of the members, and starts none. */
  static async lay(specs: readonly MemberSpec[], options: EnsembleOptions): Promise<Mixed> {
    return new Mixed(await ensemble(specs, { ...options, start: false }));
  }

  isOurs(sid: number): boolean {
    return this.layout.member(sid).version === OURS;
  }

  /** The running server of a member. Throws if it is not running. */
  server(sid: number): TestServer {
    const server = this.#ours.get(sid) ?? this.layout.member(sid).server;
    if (server === null || server === undefined) throw new Error(`server ${sid} does not run`);
    return server;
  }

  async start(...sids: number[]): Promise<void> {
    for (const sid of sids) {
      if (!this.isOurs(sid)) {
        await this.layout.start(sid, { wait: false });
        continue;
      }
      const { dir, host, clientPort } = this.layout.member(sid);
      const cfgFile = join(dir, "zoo.cfg"); // a server changes it after a reconfig
      const cfg = existsSync(cfgFile) ? readFileSync(cfgFile, "utf8") : this.layout.cfg(sid);
      const server = startZkpeer({
        ...this.launch,
        dir,
        cfg,
        clientHost: host,
        clientPort,
        myid: sid,
      });
      this.#ours.set(sid, server);
    }
  }

  /** Waits until all of them serve; returns their roles. */
  async serving(...sids: number[]): Promise<string[]> {
    return await Promise.all(sids.map((sid) => this.server(sid).waitServing()));
  }

  async stop(sid: number, signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    const server = this.#ours.get(sid);
    if (server === undefined) return await this.layout.stop(sid, signal);
    if (signal === "SIGKILL") server.kill(signal);
    else await server.stop();
    await server.exited;
    this.#ours.delete(sid);
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#ours.keys()].map((sid) => this.stop(sid)));
    await this.layout.stopAll();
  }

  client(sid: number, timeoutMs = 30_000): ZkClient {
    const { host, clientPort: port } = this.layout.member(sid);
    const servers = [{ host, port }];
    return new ZkClient(new HostNetwork(), new HostClock(), { servers, timeoutMs });
  }

  /** The keys and values of a member's `mntr`. */
  async gauges(sid: number): Promise<Map<string, string>> {
    const { host, clientPort } = this.layout.member(sid);
    const text = await fourLetter(clientPort, "mntr", host);
    return new Map(
      text.split("\n").filter((l) => l.includes("\t")).map((line) => {
        const [key = "", value = ""] = line.split("\t");
        return [key.replace(/^zk_/, ""), value];
      }),
    );
  }

  dataDir(sid: number): string {
    return join(this.layout.member(sid).dataDir, "version-2");
  }

  /** Deletes all data of a stopped member except its id. */
  wipe(sid: number): void {
    rmSync(this.dataDir(sid), { recursive: true, force: true });
  }

  /** Copies the disk of `from` to `to`. Neither may run. */
  copyData(from: number, to: number): void {
    this.wipe(to);
    cpSync(this.dataDir(from), this.dataDir(to), { recursive: true });
  }

  /** Copies the log of `from` to `to`, which keeps its snapshots. Neither may run. */
  copyLog(from: number, to: number): void {
    const [source, target] = [this.dataDir(from), this.dataDir(to)];
    const isLog = (name: string): boolean => name.startsWith("log.");
    for (const name of readdirSync(target).filter(isLog)) rmSync(join(target, name));
    for (const name of readdirSync(source).filter(isLog)) {
      cpSync(join(source, name), join(target, name));
    }
  }

  /** Polls until a text is in the log files of a member. */
  async logged(sid: number, text: string): Promise<void> {
    const dir = this.dataDir(sid);
    const deadline = performance.now() + 60_000;
    const isThere = (): boolean =>
      existsSync(dir) &&
      readdirSync(dir).some((name) =>
        name.startsWith("log.") && readFileSync(join(dir, name)).includes(text)
      );
    while (!isThere()) {
      if (performance.now() > deadline) throw new Error(`${text} is not in the log of ${sid}`);
      await wait(20);
    }
  }

  /** How much a member has logged so far, whether it is running or not. */
  printed(sid: number): number {
    const file = join(this.layout.member(sid).dir, "server.log");
    return existsSync(file) ? readFileSync(file, "utf8").length : 0;
  }

  /** Polls until the log of `sid` matches from `offset` on. */
  async prints(sid: number, pattern: RegExp, offset = 0): Promise<RegExpExecArray> {
    const deadline = performance.now() + 90_000;
    for (;;) {
      const match = pattern.exec(this.server(sid).log().slice(offset));
      if (match !== null) return match;
      if (performance.now() > deadline) {
        const tail = this.server(sid).log().slice(-3000);
        throw new Error(`the log of server ${sid} does not match ${pattern}:\n${tail}`);
      }
      await wait(25);
    }
  }
}
