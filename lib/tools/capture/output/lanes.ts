// Chooses the columns of the report's sequence diagram: one for each session, named by its host,
// then one for each server. An end of a connection gets the best name that its messages show.

import { hex } from "../../../base/ids.ts";
import type { Lane } from "../../web/report_data.ts";
import { hostOf, type Members } from "../members.ts";
import type { Message } from "../message.ts";

/** Returns the lanes in their order, and for each message the lanes of its sender and receiver. */
export function lanesOf(
  messages: readonly Message[],
  members?: Members,
): [Lane[], [number, number][]] {
  const names = new Map<string, string>();
  const ends = messages.map((message) => {
    const { from, to, fromSid, toSid, direction, protocol, session, connection } = message;
    return ([[from, fromSid, "up"], [to, toSid, "down"]] as const).map(([address, sid, way]) => {
      const isClient = way === direction && protocol !== "quorum" && protocol !== "election";
      const key = way === direction ? `${connection}` : address;
      if (sid !== null) names.set(key, `server.${sid}`);
      else if (isClient && session) names.set(key, `${hostOf(address)} session ${hex(session)}`);
      else if (!isClient && !names.has(key)) names.set(key, members?.nameAt(address) ?? address);
      // The port of a tool such as `nc` changes with each question.
      const isTool = isClient && (protocol === "words" || protocol === "http");
      return { key, isClient, address: isTool ? address.replace(/\d+$/, "*") : address };
    });
  });
  const lanes = new Map<string, Lane>();
  for (const { key, isClient, address } of ends.flat()) {
    const name = names.get(key) ?? address;
    if (!lanes.has(name)) lanes.set(name, { name, heading: headingOf(name, isClient), isClient });
  }
  const { compare } = new Intl.Collator("en", { numeric: true });
  const list = [...lanes.values()]
    .sort((a, b) => Number(b.isClient) - Number(a.isClient) || compare(a.name, b.name));
  const places = new Map(list.map(({ name }, at) => [name, at]));
  const placeOf = ({ key, address }: typeof ends[0][0]): number =>
    places.get(names.get(key) ?? address) ?? 0;
  return [list, ends.map(([from, to]) => [placeOf(from), placeOf(to)])];
}

/** The host, and below it the port, or the server and the counter of a session's id. */
function headingOf(name: string, isClient: boolean): [string, string] {
  if (name.startsWith("server.")) return [name, ""];
  const [, place, guess] = /^(\S+) \(probably (.*)\)$/.exec(name) ?? [];
  if (guess !== undefined) return [`${guess}?`, place];
  const [, host, id] = /^(\S+) session 0x(\w+)$/.exec(name) ?? [];
  if (id !== undefined) return [host, `${id.slice(0, -14)}…${id.slice(-4)}`];
  return [hostOf(name), name.slice(hostOf(name).length) || (isClient ? "client" : "server")];
}
