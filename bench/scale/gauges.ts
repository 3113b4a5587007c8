// Asks a server what it holds, so that no figure comes from work that was not done.

import { fourLetter, type TestServer } from "../../tests/support/servers/java.ts";
import { STEP_MS } from "./trial.ts";

export const wordOf = ({ clientPort, clientHost }: TestServer, word: string): Promise<string> =>
  fourLetter(clientPort, word, clientHost, STEP_MS);

/** A value of `mntr`. Java walks its tables for it, so do not ask while stalls are measured. */
export async function gauge(server: TestServer, name: string): Promise<number> {
  const value = new RegExp(`^zk_${name}\\s+(\\d+)`, "m").exec(await wordOf(server, "mntr"))?.[1];
  if (value === undefined) throw new Error(`${server.name} does not report zk_${name}`);
  return Number(value);
}

export async function expectGauge(server: TestServer, name: string, count: number): Promise<void> {
  const found = await gauge(server, name);
  if (found !== count) throw new Error(`zk_${name} of ${server.name} is ${found}, not ${count}`);
}
