// The configuration files of an ensemble whose membership changes. Each server has its zoo.cfg on
// its own disk, where a reconfig rewrites it, and reads it at each start. An operator writes a new
// one for a server that the membership does not name: it joins with the present members and itself.

import type { Sid } from "../base/ids.ts";
import {
  type Config,
  loadConfig,
  type Membership,
  parseMembership,
} from "../server/config/config.ts";
import { memberText } from "../server/config/dynamic_config.ts";
import { nextFileOf } from "../server/config/rewrite.ts";
import type { SimStorage } from "./disk.ts";
import { type QuorumRule, quorumRuleOf } from "./quorum.ts";

const FOLDER = "/conf";
const PATH = `${FOLDER}/zoo.cfg`;

/** The server that owns the files. */
interface Owner {
  readonly sid: Sid;
  readonly storage: SimStorage;
}

export class ConfigFiles {
  readonly #settings: Readonly<Record<string, string>>;
  readonly #lineOf: (sid: Sid) => string;
  readonly #first: Membership;
  #newest: Membership;

  /** `lines`: the first members. `lineOf`: the line of a server that joins. */
  constructor(
    lines: readonly string[],
    lineOf: (sid: Sid) => string,
    settings: Readonly<Record<string, string>>,
  ) {
    this.#first = this.#newest = parseMembership(lines.join("\n"));
    this.#lineOf = lineOf;
    this.#settings = settings;
  }

  /** The newest membership that was ever in force on a server. */
  get newest(): Membership {
    return this.#newest;
  }

  saw(membership: Membership): void {
    if (membership.version > this.#newest.version) this.#newest = membership;
  }

  isVoter(sid: Sid): boolean {
    return this.#newest.members.get(sid)?.role === "participant";
  }

  configOf(owner: Owner): Config {
    if (owner.storage.text(PATH) === null) this.#write(owner);
    const found = this.#read(owner);
    if (found.ok) return found.config;
    // Like Java, a server does not start if it is missing in its membership.
    if (found.complaints.some(({ message }) => message.includes("not in the peer list"))) {
      this.#write(owner);
      const again = this.#read(owner);
      if (again.ok) return again.config;
    }
    throw new TypeError(found.complaints.map(({ message }) => message).join("; "));
  }

  /** An operator writes new files by hand, in which these servers are all members. */
  force(owners: readonly Owner[]): void {
    this.#newest = parseMembership(owners.map(({ sid }) => this.#lineOf(sid)).join("\n"));
    for (const owner of owners) this.#write(owner);
  }

  /** A server's files go back to the first membership, if that names it and `isAllowed` agrees. */
  forget(owner: Owner, isAllowed: (first: Membership) => boolean): void {
    const first = this.#first;
    if (first.members.has(owner.sid) && isAllowed(first)) this.#write(owner, first);
  }

  /** The membership in a server's files, and a proposed one. */
  allOnDisk(owner: Owner): Membership[] {
    const found = this.#read(owner);
    if (!found.ok) return [];
    const { membership, nextMembership } = found.config;
    return nextMembership === null ? [membership] : [membership, nextMembership];
  }

  /** The current content of a server's files. */
  onDisk(owner: Owner): Membership | null {
    return this.allOnDisk(owner).at(0) ?? null;
  }

  #read({ sid, storage }: Owner): ReturnType<typeof loadConfig> {
    return loadConfig({
      path: PATH,
      readFile: (path) => storage.text(path),
      overrides: Object.entries(this.#settings).map(([key, value]) => `${key}=${value}`),
      myid: String(sid),
    });
  }

  #write({ sid, storage }: Owner, { members }: Membership = this.#newest): void {
    const lines = [...members.values()].map((each) => `server.${each.sid}=${memberText(each)}`);
    if (!members.has(sid)) lines.push(this.#lineOf(sid));
    storage.folders.add(FOLDER);
    for (const path of [...storage.files.keys()]) {
      if (path.startsWith(FOLDER) && path !== nextFileOf(PATH)) storage.files.delete(path);
    }
    storage.put(PATH, ["dataDir=/data", ...lines, ""].join("\n"));
  }
}

/** Whether these servers are a quorum under a membership. The checks use it. */
export function quorumOf({ members }: Membership): QuorumRule {
  const voters = [...members.values()].filter(({ role }) => role === "participant");
  return quorumRuleOf({}, voters.map(({ sid }) => sid));
}
