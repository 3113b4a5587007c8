// An index for long access lists. One request may store a list of tens of thousands of entries, and
// every small request after it is checked against that list. A linear search each time would block
// all other clients.
//
// Must give the same answers as `permits` for short lists.

import type { ACL, Id } from "../../codec/records/data.ts";
import { IpRanges, parseAddress, parseRange } from "./ip.ts";
import type { AuthOptions } from "./options.ts";
import { matched } from "./schemes.ts";

/** The permissions of each id of one scheme. */
interface Names {
  all: number;
  readonly byId: Map<string, number>;
}

export class LongList {
  #world = 0;
  readonly #names = new Map<string, Names>();
  /** The ranges by address length in bytes. */
  readonly #ranges = new Map<number, IpRanges>();
  #lastIds: readonly Id[] | null = null;
  #lastOptions: AuthOptions | null = null;
  #last = 0;

  constructor(acl: readonly ACL[]) {
    for (const { perms, id: { scheme, id } } of acl) {
      if (scheme === null || id === null) continue;
      if (scheme === "world" && id === "anyone") this.#world |= perms;
      else if (scheme === "ip") this.#addRange(id, perms);
      else this.#addName(scheme, id, perms);
    }
  }

  /** The permissions of a caller with these ids: those of all entries that match one of them. */
  granted(ids: readonly Id[], options: AuthOptions): number {
    if (ids !== this.#lastIds || options !== this.#lastOptions) {
      this.#last = this.#world;
      for (const { scheme, id } of ids) {
        this.#last |= scheme === "ip"
          ? this.#ofAddress(id ?? "")
          : this.#ofName(scheme, id ?? "", options);
      }
      this.#lastIds = ids;
      this.#lastOptions = options;
    }
    return this.#last;
  }

  #addRange(text: string, perms: number): void {
    const range = parseRange(text);
    if (range === null) return;
    let ranges = this.#ranges.get(range.bytes.length);
    if (ranges === undefined) {
      ranges = new IpRanges();
      this.#ranges.set(range.bytes.length, ranges);
    }
    ranges.add(range, perms);
  }

  #addName(scheme: string, id: string, perms: number): void {
    let names = this.#names.get(scheme);
    if (names === undefined) {
      names = { all: 0, byId: new Map() };
      this.#names.set(scheme, names);
    }
    names.all |= perms;
    names.byId.set(id, (names.byId.get(id) ?? 0) | perms);
  }

  #ofAddress(text: string): number {
    const address = parseAddress(text);
    return address === null ? 0 : this.#ranges.get(address.length)?.granted(address) ?? 0;
  }

  #ofName(scheme: string | null, caller: string, options: AuthOptions): number {
    const names = scheme === null ? undefined : this.#names.get(scheme);
    if (scheme === null || names === undefined) return 0;
    const listed = matched(scheme, caller, options);
    if (listed === "all") return names.all;
    let granted = 0;
    for (const id of listed) granted |= names.byId.get(id) ?? 0;
    return granted;
  }
}
