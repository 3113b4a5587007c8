// Access lists by number (client.md 5.6). Each distinct list is stored once, with a count of the
// nodes that use it. The numbers are local to a server. Java's have 64 bits and only grow. Ours have
// 31 bits and begin again at 1. A fuzzy snapshot still cannot mix up two lists, because it writes
// each znode with the number that it had at the beginning (dump.ts).
//
// Must agree with Java's ReferenceCountedACLCache in what is stored, not in the numbers.

import { assert } from "../../base/assert.ts";
import type { ACL } from "../../codec/records/data.ts";
import { LargeMap } from "./large_map.ts";
import { type HeapTable, keyBytes, TextMap } from "./text_map.ts";

/** The number that means "no list": open to the world. */
export const OPEN_ACL_ID = -1;
const ID_MAX = 0x7ffffffe;
const READ_PERM = 1;
const ALL_PERMS = 31;

/** The list of a node whose real list is missing: only a super user has access. */
const LOST: readonly ACL[] = [{ perms: 0, id: { scheme: "world", id: "anyone" } }];

export interface NumberedList {
  readonly id: number;
  readonly list: readonly ACL[];
}

interface Entry extends NumberedList {
  /** How many lists were added before it. */
  readonly serial: number;
  readonly key: string;
  /** The permissions of the world. */
  readonly open: number;
  uses: number;
}

export class AclStore implements HeapTable {
  heapBytes = 0;
  /** How many lists were ever added. */
  added = 0;
  /** How many znodes have a list that refuses the world something. */
  protectedCount = 0;
  /** How many of them the world may not read. */
  unreadableCount = 0;
  readonly #byId = new LargeMap<number, Entry>();
  readonly #byKey = new TextMap<Entry>();
  #last: Entry | null = null;
  /** The search for a free number continues after this one. */
  #highest = 0;

  /** Distinct lists in use. */
  get size(): number {
    return this.#byId.size;
  }

  /** Returns the number of a list and counts one more use. A null list is open to the world. */
  use(list: readonly ACL[] | null): number {
    if (list === null) return OPEN_ACL_ID;
    const last = this.#last;
    if (last !== null && last.uses > 0 && isSame(last.list, list)) {
      this.#count(last, 1);
      return last.id;
    }
    const key = keyOf(list);
    const entry = this.#byKey.get(key) ?? this.#add(this.#freeNumber(), list, key);
    this.#count(entry, 1);
    this.#last = entry;
    return entry.id;
  }

  /** Counts one more use of a number that is in use. */
  useAgain(id: number): void {
    if (id === OPEN_ACL_ID) return;
    const entry = this.#byId.get(id);
    assert(entry !== undefined, "the list of a used number is known");
    this.#count(entry, 1);
  }

  /** Counts one use less. An unused list is removed. */
  drop(id: number): void {
    if (id === OPEN_ACL_ID) return;
    const entry = this.#byId.get(id);
    assert(entry !== undefined && entry.uses > 0, "a list is dropped as often as it was used");
    this.#count(entry, -1);
    if (entry.uses === 0) this.#forget(entry);
  }

  /** The list with this number; null when it is open to the world. */
  list(id: number): readonly ACL[] | null {
    if (id === OPEN_ACL_ID) return null;
    const entry = this.#byId.get(id);
    assert(entry !== undefined, "the list of a used number is known");
    return entry.list;
  }

  has(id: number): boolean {
    return id === OPEN_ACL_ID || this.#byId.has(id);
  }

  hasList(list: readonly ACL[]): boolean {
    return this.#byKey.has(keyOf(list));
  }

  /** Whether the list with this number was there when {@link added} had this value. */
  hadAt(added: number, id: number): boolean {
    if (added === this.added || id === OPEN_ACL_ID) return true;
    return (this.#byId.get(id)?.serial ?? added) < added;
  }

  /** A copy. */
  entries(): NumberedList[] {
    return this.#byId.values();
  }

  /**
   * Adds a list from a snapshot, with no uses yet; returns its number in this store. If a snapshot
   * has the same list under two numbers, both become one. A number that is not a positive int32 is
   * replaced.
   */
  load(id: bigint, list: readonly ACL[]): number {
    const key = keyOf(list);
    const known = this.#byKey.get(key);
    if (known !== undefined) return known.id;
    const isKept = id > 0n && id < BigInt(ID_MAX) && !this.#byId.has(Number(id));
    return this.#add(isKept ? Number(id) : this.#freeNumber(), list, key).id;
  }

  /** The number used for a list that is missing from a snapshot; counts one more use. */
  useLost(): number {
    return this.use(LOST);
  }

  /** Removes unused lists, after a snapshot was loaded. */
  purge(): void {
    for (const entry of this.#byId.values()) if (entry.uses === 0) this.#forget(entry);
  }

  #count(entry: Entry, change: number): void {
    entry.uses += change;
    if (entry.open !== ALL_PERMS) this.protectedCount += change;
    if ((entry.open & READ_PERM) === 0) this.unreadableCount += change;
  }

  #freeNumber(): number {
    do this.#highest = this.#highest % ID_MAX + 1; while (this.#byId.has(this.#highest));
    return this.#highest;
  }

  #add(id: number, list: readonly ACL[], key: string): Entry {
    const open = worldPerms(list);
    const serial = this.added++;
    const entry: Entry = { id, list: list.map(copyOf), serial, key, open, uses: 0 };
    this.heapBytes += bytesOf(entry);
    this.#byId.set(id, entry);
    this.#byKey.set(key, entry);
    if (id > this.#highest) this.#highest = id;
    return entry;
  }

  #forget(entry: Entry): void {
    this.heapBytes -= bytesOf(entry);
    this.#byId.delete(entry.id);
    this.#byKey.delete(entry.key);
    if (this.#last === entry) this.#last = null;
  }
}

/** What a list allows everybody. A null or empty one allows all. */
export function worldPerms(list: readonly ACL[] | null): number {
  if (list === null || list.length === 0) return ALL_PERMS;
  let all = 0;
  for (const { perms, id } of list) if (id.scheme === "world" && id.id === "anyone") all |= perms;
  return all & ALL_PERMS;
}

/** The objects of one element of a list, without its text. */
const ACL_BYTES = 128;

/** The key and the list both have the text. */
const bytesOf = ({ key, list }: Entry): number => 2 * keyBytes(key) + ACL_BYTES * list.length;

const copyOf = (acl: ACL): ACL => ({
  perms: acl.perms,
  id: { scheme: acl.id.scheme, id: acl.id.id },
});

function isSame(a: readonly ACL[], b: readonly ACL[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    const x = a[i];
    const y = b[i];
    if (x.perms !== y.perms || x.id.id !== y.id.id || x.id.scheme !== y.id.scheme) return false;
  }
  return true;
}

/** One text per list. Lengths separate the parts, and distinguish null from empty. */
function keyOf(list: readonly ACL[]): string {
  let key = "";
  for (const { perms, id } of list) {
    key += `${perms}:${id.scheme?.length ?? -1}:${id.scheme ?? ""}:${id.id?.length ?? -1}:${
      id.id ?? ""
    };`;
  }
  return key;
}
