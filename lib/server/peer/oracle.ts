// Whether this server may lead an ensemble of two voters without the other one. A program of the
// operator decides it, and writes its answer into a file: `1` first for yes (reconfig.md 11).
//
// Must agree with Java's QuorumOracleMaj, which reads the file at each question.

import { isFault } from "../../base/errors.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import type { MayStandAlone } from "../zab/quorums.ts";

const YES = 0x31;

/** A missing, unreadable or empty file says no. */
export function readOracle(path: string, disk: Disk, note: Trace["note"]): MayStandAlone {
  let last: boolean | null = null;
  return () => {
    const answer = firstByte(path, disk) === YES;
    if (answer !== last) {
      const verb = answer ? "lets" : "does not let";
      note("info", "peer", `the oracle ${verb} this server lead alone`, { oraclePath: path });
    }
    last = answer;
    return answer;
  };
}

function firstByte(path: string, disk: Disk): number | null {
  try {
    return disk.read(path, 0, 1)[0] ?? null;
  } catch (error) {
    if (!isFault(error)) throw error;
    return null;
  }
}
