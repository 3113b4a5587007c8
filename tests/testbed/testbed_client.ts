// A client of a testbed that remembers what has happened to its session.

import { connect, type ConnectOptions, type SessionState } from "../../mod.ts";

/** A client, with the states that its session has had. */
export function clientOf(bed: { connectString: string }, options: ConnectOptions = {}) {
  const states: SessionState[] = [];
  const zk = connect(bed.connectString, { ...options, onState: (state) => states.push(state) });
  return { zk, states };
}
