// Asks members with `srvr` whether they serve clients. A leader and its followers do that only when
// the epoch is established. Their votes cannot always show it (answers.ts).

import { type Address, addressText } from "../../../base/address.ts";
import type { Millis } from "../../../base/time.ts";
import { exchangeBytes } from "../../admin/exchange.ts";
import type { Closable } from "../../../ports.ts";
import type { ElectionPorts } from "../links/election.ts";

/** A firewall before a client port delays the observer by this much. */
const ANSWER_MS: Millis = 1000;

/** The strongest first. One member that serves is proof: a leader may have `leaderServes=no`. */
const TESTIMONIES = ["serving", "pending", "notServing", "unknown"] as const;
export type Testimony = typeof TESTIMONIES[number];

/** What client ports have said during one leadership. */
export class Witnesses {
  readonly #ports: ElectionPorts;
  readonly #answered: () => void;
  readonly #said = new Map<string, Testimony>();
  readonly #asking = new Map<string, Closable>();

  constructor(ports: ElectionPorts, answered: () => void) {
    this.#ports = ports;
    this.#answered = answered;
  }

  ask(address: Address): void {
    const key = addressText(address);
    if (this.#asking.has(key) || this.#said.get(key) === "serving") return;
    const asking = exchangeBytes(this.#ports, address, "srvr", ANSWER_MS, false, ({ bytes }) => {
      const text = new TextDecoder().decode(bytes);
      this.#asking.delete(key);
      if (/^Mode: (leader|follower)$/m.test(text)) this.#said.set(key, "serving");
      else if (/not currently serving|^Mode: read-only/m.test(text)) {
        this.#said.set(key, "notServing");
      } else if (!this.#said.has(key)) this.#said.set(key, "unknown");
      this.#answered();
    });
    this.#asking.set(key, asking);
  }

  testimonyOf(addresses: readonly Address[]): Testimony {
    const said = addresses.map(addressText)
      .map((key) => this.#said.get(key) ?? (this.#asking.has(key) ? "pending" : "unknown"));
    return TESTIMONIES.find((each) => said.includes(each)) ?? "unknown";
  }

  close(): void {
    for (const asking of this.#asking.values()) asking.close();
    this.#asking.clear();
  }
}
