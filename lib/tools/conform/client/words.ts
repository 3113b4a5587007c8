// What the server of a tested client says to four-letter words. Some libraries ask for the release
// or the mode before they connect.

import { hex } from "../../../base/ids.ts";

/** The answer of a healthy standalone server of this release. */
export function answerToWord(word: string, release: string, zxid: bigint): string {
  const version = `${release}-zkpeer, built on 2024-01-01 00:00 UTC`;
  const counts = "Latency min/avg/max: 0/0.0/0\nReceived: 1\nSent: 0\nConnections: 1\n" +
    `Outstanding: 0\nZxid: ${hex(zxid)}\nMode: standalone\nNode count: 5\n`;
  switch (word) {
    case "ruok":
      return "imok";
    case "isro":
      return "rw";
    case "srvr":
      return `Zookeeper version: ${version}\n${counts}`;
    case "stat":
      return `Zookeeper version: ${version}\nClients:\n\n${counts}`;
    case "mntr":
      return `zk_version\t${version}\nzk_server_state\tstandalone\n`;
    case "envi":
      return `Environment:\nzookeeper.version=${version}\n`;
    default:
      return `${word} is not executed because it is not in the whitelist.\n`;
  }
}
