// What a server says about its tree at one moment. A zkpeer sends it with its self-test report, as
// a line of text. For other servers, `srvr` gives the zxid and the count.

import { hex, type Zxid } from "../../base/ids.ts";

export interface TreeReport {
  readonly zxid: Zxid;
  readonly znodes: number;
  readonly digest: bigint | null;
  /** Whether it had the digest of the latest txn that has one, in the epoch of `zxid`. */
  readonly fitsLeader: boolean | null;
}

export const treeLine = ({ zxid, znodes, digest, fitsLeader }: TreeReport): string =>
  `Tree: zxid=${hex(zxid)} znodes=${znodes} digest=${digest} fitsLeader=${fitsLeader}\n`;

const LINE =
  /^Tree: zxid=(0x[\da-f]{1,16}) znodes=(\d{1,15}) digest=(-?\d{1,19}|null) fitsLeader=(\w+)/m;

/** Null if the text has no such line. */
export function treeReportIn(text: string): TreeReport | null {
  const found = LINE.exec(text);
  return found && {
    zxid: BigInt(found[1]),
    znodes: Number(found[2]),
    digest: found[3] === "null" ? null : BigInt(found[3]),
    fitsLeader: found[4] === "null" ? null : found[4] === "true",
  };
}
