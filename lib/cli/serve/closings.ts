// Names the commands that the running server gives to some caller, and zkpeer would refuse. A running
// server whose AdminServer does not answer is taken to give them all.

import { allowedWords } from "../../server/admin/four_letter.ts";
import { type Reach, whyHidden, whyShutOut } from "../../server/admin/hiding.ts";
import { Perm } from "../../server/auth/mod.ts";
import { type Address, addressText, isAnyHost, isLoopback } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import type { Config } from "../../server/config/config.ts";
import { compareVersions } from "../../host/launch/java.ts";
import { authOptions, clientPortsAt } from "../../server/peer/settings.ts";
import { askAdmin } from "../../tools/remote/words.ts";
import { ROOT } from "../../server/tree/nodes.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { hostRemote } from "../../host/wiring/connect.ts";
import type { Running } from "../../host/wiring/dry_run/running_server.ts";

type Closing = readonly [what: string, why: string];

export interface Closings {
  readonly closed: readonly Closing[];
  /** What could not be found out, in sentences. */
  readonly gaps: readonly string[];
}

/** Java's AdminServer may need seconds for its first answer. */
const ANSWER_MS: Millis = 10_000;
const MANUAL = "docs/operate/security.md#administrators";
/** With these words, zkpeer 1.4.0 tells a stranger that the ACL of `/` names administrators. */
const BY_ROOT = "an id that / names";

/** `tree`: the data that zkpeer would serve. `listeners`: the running server's; null if unknown. */
export async function closingsOf(
  config: Config,
  tree: Tree,
  running: Running,
  listeners: readonly Address[] | null,
): Promise<Closings> {
  const words = wordClosings(config, tree);
  const whyGuarded = (reach: Reach): string | null =>
    whyHidden(tree, authOptions(config), reach) ?? whyCallersAreShutOut(config);
  const [whyAll, whyPaths] = [whyGuarded("all"), whyGuarded("paths")];
  const hasRestore = running.release === null || compareVersions(running.release, "3.9.0") >= 0;
  const losesRestore = hasRestore && config.adminRestoreEnabled && config.mode === "quorum";
  const isAtStake = config.adminEnabled && (whyAll !== null || losesRestore);
  const rules = isAtStake ? await rulesOf(config, running, listeners) : null;
  if (rules === null) return { closed: running.isJava ? words : [], gaps: [] };

  const closed: Closing[] = [];
  const login = `${hasSuperUser(config) ? "log in as" : "configure"} the super user: ${MANUAL}`;
  if (whyAll !== null && rules.admitsStrangers) {
    const commands = [
      hasRestore && config.adminSnapshotEnabled && "snapshot",
      hasRestore && config.adminRestoreEnabled && !losesRestore && "restore",
      whyPaths !== null && "dump, watches",
      "set_trace_mask and resets",
    ].filter(Boolean);
    closed.push([`the AdminServer's ${commands.join(", ")}`, `${whyAll}; ${login}`]);
  }
  const ids = hasRestore && rules.trustsRoot ? idsOfRoot(config, tree) : [];
  if (whyAll !== null && ids.length > 0) {
    closed.push([
      `the AdminServer's snapshot and other commands to ${ids.join(", ")}`,
      `the ACL of / no longer names administrators; ${login}`,
    ]);
  }
  if (losesRestore && rules.restores) {
    closed.push([
      "the AdminServer's restore",
      "a member refuses it; restore the whole ensemble: docs/recover/snapshots.md",
    ]);
  }
  return { closed: [...closed, ...rules.admitsStrangers ? words : []], gaps: rules.gaps };
}

function wordClosings(config: Config, tree: Tree): Closing[] {
  const why = whyHidden(tree, authOptions(config), "paths");
  const allowed = allowedWords(config.fourLetterWords.join(), false);
  const words = ["dump", "wchc", "wchp"].filter((word) => allowed.has(word));
  if (why === null || words.length === 0) return [];
  const advice = `ask the AdminServer as the super user: ${MANUAL}`;
  return [[`the paths in the answer to ${words.join(", ")}`, `${why}; ${advice}`]];
}

/** Whether some caller of the AdminServer would get no session. */
function whyCallersAreShutOut(config: Config): string | null {
  const [plain, secure] = [config.client, config.secureClient]
    .map((at) => at === null ? undefined : at.host ?? "");
  const { adminAddress: calledHost } = config;
  const caller = { isLocal: isLoopback(calledHost), calledHost, hasCertificate: false };
  return whyShutOut(clientPortsAt(config, plain, secure), caller);
}

const hasSuperUser = ({ superDigest, superUsers, x509SuperUser }: Config): boolean =>
  superDigest !== null || x509SuperUser !== null || [...superUsers].length > 0;

/** Those with all permissions on `/` who can log in by HTTP, without the hashes of passwords. */
function idsOfRoot({ superDigest, x509SuperUser }: Config, tree: Tree): string[] {
  const acl = tree.aclShown(ROOT);
  const permsOf = (scheme: string | null, name: string | null): number =>
    acl.filter(({ id }) => id.scheme === scheme && id.id === name)
      .reduce((all, { perms }) => all | perms, 0);
  const names = acl.flatMap(({ id: { scheme, id } }) => {
    if (scheme === "world" || scheme === "sasl" || permsOf(scheme, id) !== Perm.ALL) return [];
    if (scheme === "digest") return id === superDigest ? [] : `digest:${id?.split(":", 1)[0]}`;
    return scheme === "x509" && id === x509SuperUser ? [] : `${scheme}:${id}`;
  });
  return [...new Set(names)];
}

/** What the running AdminServer allows. */
interface Rules {
  readonly admitsStrangers: boolean;
  /** The ACL of `/` names its administrators. */
  readonly trustsRoot: boolean;
  /** It has the command restore also as a member. */
  readonly restores: boolean;
  readonly gaps: readonly string[];
}

const OF_JAVA: Rules = { admitsStrangers: true, trustsRoot: true, restores: true, gaps: [] };

/** Null: the running server has no AdminServer at this port. */
async function rulesOf(
  config: Config,
  { isJava }: Running,
  listeners: readonly Address[] | null,
): Promise<Rules | null> {
  const { adminAddress, adminPort: port, adminCommandUrl } = config;
  const listener = listeners?.find((one) => one.port === port);
  const host = listener?.host ?? adminAddress;
  const at = { host: host === "" || isAnyHost(host) ? "127.0.0.1" : host, port };
  const unknown = (why: string): Rules => ({
    ...OF_JAVA,
    gaps: [
      `The commands of the AdminServer at ${addressText(at)} were not compared: ${why}. ` +
      "The list of what would close assumes that it has Java's rules.",
    ],
  });
  if (config.adminForceHttps) return isJava ? OF_JAVA : unknown("it takes only HTTPS");
  // Without an argument, and by GET, these commands have no effect.
  const root = adminCommandUrl.replace(/\/$/, "");
  const ask = (page: string): ReturnType<typeof askAdmin> =>
    askAdmin(hostRemote(), at, { root, page, via: "1.0 rehearsal", within: ANSWER_MS });
  const [guarded, restore] = await Promise.all([
    ask("set_trace_mask"),
    isJava ? null : ask("restore"),
  ]);
  const isAbsent = listeners !== null && listener === undefined;
  if (isAbsent && guarded.trouble?.state === "unreachable") return null;
  for (const { status, trouble } of restore === null ? [guarded] : [guarded, restore]) {
    if (trouble !== null || status === null) {
      return unknown(trouble?.why ?? "it gave no answer in HTTP");
    }
  }
  if (guarded.status !== 200 && guarded.status !== 401) {
    return unknown(`it answered with the status ${guarded.status}`);
  }
  if (restore === null) return OF_JAVA;
  const admitsStrangers = guarded.status === 200;
  return {
    admitsStrangers,
    trustsRoot: admitsStrangers || guarded.body.includes(BY_ROOT),
    restores: restore.status !== 409,
    gaps: [],
  };
}
