// Finds the name of an address. A look-up whose name server is silent keeps a thread for a long
// time, and a refused caller tries again and again. So its callers share one look-up.

import * as dns from "node:dns"; // Deno before 2.6 has no export `lookupService`
import { isIP } from "node:net";
import { awaited } from "../loop_work.ts";
import { plainHost } from "./socket_link.ts";

type Done = (name: string | null) => void;

/** Beyond these numbers, an address has no name. */
const ADDRESSES_MAX = 1000;
const CALLERS_MAX = 1000;

const waiting = new Map<string, Done[]>();

/** The name of an address, if the name leads back to it. */
export function nameOf(address: string, done: Done): void {
  const callers = waiting.get(address);
  if (callers !== undefined) {
    return callers.length < CALLERS_MAX ? void callers.push(done) : done(null);
  }
  if (waiting.size >= ADDRESSES_MAX) return done(null);
  const all = [done];
  waiting.set(address, all);
  const found = (name: string | null): void => {
    waiting.delete(address);
    for (const tell of all) tell(name);
  };
  lookUp(address, awaited(found));
}

function lookUp(address: string, done: Done): void {
  dns.lookupService(address, 0, (error, name) => {
    if (error !== null || isIP(name) !== 0) return done(null);
    dns.lookup(name, { all: true }, (error, found) => {
      const leadsBack = error === null && found.some((one) => plainHost(one.address) === address);
      done(leadsBack ? name : null);
    });
  });
}
