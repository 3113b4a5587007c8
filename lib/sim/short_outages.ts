// Troubles that are over within two seconds: the links between members drop everything, or a process
// is paused. A Java ensemble does not notice them, so no member may leave its role (quorum.md 7.14).

import type { Millis } from "../base/time.ts";
import type { Cluster, Node } from "./cluster.ts";
import type { Story } from "./story.ts";
import type { SimClient } from "./workload.ts";
import type { SimRandom } from "./world.ts";

export const SHORT_OUTAGE_MS: Millis = 2000;
/** A shorter syncLimit is over before TCP has recovered from such an outage. */
export const OUTAGE_SYNC_MIN: Millis = 5000;
const OUTAGES = 3;
/**
 * TCP's next try comes up to 1600 ms after such an outage, and then it travels. If the next outage
 * loses it too, the link is silent for 6.2 s. That may exceed syncLimit, and then Java elects too.
 */
const RECOVERED_AFTER: Millis = 1700;

/** Needs an ensemble in which every member serves. Without a writer, nothing is proposed. */
export function* shortOutages(
  cluster: Cluster,
  writer: SimClient | null,
  tickMs: Millis,
  violation: (what: string) => void,
): Story {
  const { world, internet, nodes } = cluster;
  const dice = world.random("short outages");
  const servers = nodes.map(({ peer }) => peer?.server);
  const epochs = nodes.map(({ currentEpoch }) => currentEpoch);
  const leader = cluster.leader();
  if (leader === null) return;
  internet.backsOff = true;
  for (let i = 0; i < OUTAGES; i++) {
    yield dice.below(tickMs);
    const repair = strike(cluster, leader, dice);
    world.count("a short outage");
    // A write that fails is proposed like any other.
    if (dice.oneIn(2) && writer?.isConnected) writer.delete("/absent");
    yield dice.oneIn(2) ? SHORT_OUTAGE_MS : dice.below(SHORT_OUTAGE_MS);
    repair();
    yield RECOVERED_AFTER;
  }
  yield cluster.syncLimit * tickMs;
  nodes.forEach(({ name, peer, currentEpoch }, i) => {
    if (peer?.server === servers[i] && currentEpoch === epochs[i]) return;
    violation(`${name} has left its role for outages of at most ${SHORT_OUTAGE_MS} ms`);
  });
}

/** Returns the repair. */
function strike({ internet, nodes }: Cluster, leader: Node, dice: SimRandom): () => void {
  const node = dice.oneIn(4) ? dice.pick(nodes) : leader;
  const kind = dice.pick(["all links", "its links", "pause"]);
  if (kind === "pause") {
    node.pause();
    return () => node.resume();
  }
  for (const { host } of kind === "all links" ? nodes : [node]) {
    for (const other of nodes) {
      internet.cut(host, other.host);
      internet.cut(other.host, host);
    }
  }
  return () => internet.healAll();
}
