// Compares a configuration that was read again with the running one: which changes apply at once,
// and which need a restart. Others than the file's owner may read the result. So it has only names
// of known keys, places and the checked values of live keys: any other text may be a password.

import type { Complaint, Config, Effective, Membership } from "./config.ts";
import { dynamicFileText } from "./dynamic_config.ts";
import { fileEntries, Report } from "./entries.ts";
import { keyNamed, PLAIN, QUORUM_TLS, TLS } from "./keys_access.ts";
import { whitelist, WORD } from "./settings.ts";
import { type Key, name as anyName } from "./values.ts";

/** The keys that apply without a restart, each with its field of Config. */
const LIVE: readonly (readonly [field: string, key: Key])[] = Object.entries(PLAIN)
  .filter(([, key]) => key.isLive);

interface Applied {
  readonly key: string;
  readonly from: string;
  readonly to: string;
}

export interface Changes {
  /** The running configuration, with the new values of those keys. */
  readonly config: Config;
  readonly applied: readonly Applied[];
  /** Keys that differ from those of the start. */
  readonly needsRestart: readonly string[];
  /** Lines that may not do what their writer expects. */
  readonly warnings: readonly string[];
}

/** `members`: the membership in force, which a reconfig may have changed since the start. */
export function changesOf(
  running: Config,
  members: Membership,
  fresh: Config,
  warnings: readonly Complaint[],
): Changes {
  const words = rowOf(fresh, PLAIN.fourLetterWords).value.split(",");
  // A change to or from Kerberos needs a restart.
  const { saslUsers, saslUsersRealm } = running.saslService ?? fresh.saslService ? running : fresh;
  const config = Object.freeze({
    ...running,
    ...Object.fromEntries(LIVE.map(([field]) => [field, Reflect.get(fresh, field)])),
    superUsers: fresh.superUsers,
    saslUsers,
    saslUsersRealm,
    // This list also depends on a key that needs a restart.
    fourLetterWords: whitelist(words.filter(isWord), running.readOnlyModeEnabled),
    effective: running.effective.map((row) => row.key.isLive ? rowOf(fresh, row.key) : row),
  });
  return {
    config,
    applied: [...changedLiveRows(running, config), ...changedUsers(running, config)],
    needsRestart: [
      ...changedRows(running, fresh),
      ...changedRest(running, fresh),
      ...changedMembers(members, fresh.membership),
    ],
    warnings: [
      ...overridden(fresh),
      ...warnings.filter(({ key, unknown }) =>
        unknown !== undefined || LIVE.some(([, { name }]) => name === key)
      ).map(placeText),
    ],
  };
}

/** What the running server has and `fresh` lacks, although only a restart could drop it. */
export function lostKeys(running: Config, members: Membership, fresh: Config): string[] {
  const isLost = (name: string): boolean =>
    fresh.effective.some(({ key, isSet }) => key.name === name && !isSet) &&
    running.effective.some(({ key, isSet }) => key.name === name && isSet);
  const sids = [...members.members.keys()].filter((sid) => !fresh.membership.members.has(sid));
  const lacksUsers = running.saslUsers !== null && (fresh.saslUsers ?? fresh.saslService) === null;
  return [
    ...changedRows(running, fresh).filter(isLost),
    ...sids.map((sid) => `server.${sid}`),
    ...lacksUsers ? [JAAS_USERS] : [],
  ];
}

function changedLiveRows(running: Config, applied: Config): Applied[] {
  return LIVE.flatMap(([field, key]) => {
    const [from, to] = [running, applied].map((config) => rowOf(config, key).value);
    if (key.kind !== anyName) return from === to ? [] : { key: key.name, from, to };
    // A name may be any text.
    const [before, now] = [running, applied].map((config) => Reflect.get(config, field));
    const hidden = (value: unknown): string => value === null ? "" : "***";
    return before === now ? [] : { key: key.name, from: hidden(before), to: hidden(now) };
  });
}

/** Tells only how many there are. So a new password shows as a change between equal numbers. */
function changedUsers(running: Config, applied: Config): Applied[] {
  return Object.entries(USERS).flatMap(([key, usersOf]) => {
    const [before, now] = [usersOf(running), usersOf(applied)];
    if (textOf(before) === textOf(now)) return [];
    return { key, from: `${before?.size ?? 0}`, to: `${now?.size ?? 0}` };
  });
}

const isWord = (word: string): boolean => WORD.test(word);

/** A list of words takes any text, such as the next line after a stray backslash. */
function rowOf({ effective }: Config, key: Key): Effective {
  const [row] = effective.filter((row) => row.key === key);
  if (key !== PLAIN.fourLetterWords) return row;
  return { ...row, value: row.value.split(",").filter(isWord).join() };
}

/** Where a complaint is, without its message, which may quote the file. */
export function placeText({ key, where, unknown, hint }: Complaint): string {
  // A place without a line may be a path that is made of a value.
  const at = /:\d+$|^--[a-z-]+$|^[A-Z_][A-Z_\d]*$/.test(where ?? "") ? `${where}: ` : "";
  if (unknown !== undefined) {
    return `${at}unknown key${hint?.startsWith("did you mean") ? `; ${hint}` : ""}`;
  }
  const isKnown = key !== null && (keyNamed(key) !== null || /^(myid|server\.\d+)$/.test(key));
  return `${at}check ${isKnown ? key : "the configuration"}`;
}

function overridden(fresh: Config): string[] {
  const lines = fileEntries(fresh.configFileText, fresh.configPath ?? "", new Report());
  return lines.flatMap(({ key: name, value, where, unknownToJava }) => {
    const key = LIVE.find(([, key]) => key.name === name)?.[1];
    if (key === undefined || unknownToJava !== undefined) return [];
    const { source, isSet, value: counts } = rowOf(fresh, key);
    const isLost = isSet && source !== where && counts !== value;
    return isLost ? `${where}: ${name} has no effect, because ${source} sets it` : [];
  });
}

function changedRows(running: Config, fresh: Config): string[] {
  const own = fresh.membership.members.get(fresh.sid);
  // A reconfig moves these into the members' lines, which are compared instead.
  const moved: readonly Key[] = [
    PLAIN.dynamicConfigFile,
    PLAIN.peerType,
    ...own?.clientPort ? [PLAIN.clientPort, PLAIN.clientPortAddress] : [],
    ...own?.secureClientPort ? [PLAIN.secureClientPort, PLAIN.secureClientPortAddress] : [],
  ];
  const [before, now] = [secretsOf(running), secretsOf(fresh)];
  return running.effective.filter(({ key, value }) =>
    key.verdict === "honoured" && !key.isLive && !moved.includes(key) &&
    (value !== rowOf(fresh, key).value || before.get(key) !== now.get(key))
  ).map(({ key }) => key.name);
}

/** The list of settings has `***` for these. */
function secretsOf(config: Config): Map<Key, unknown> {
  const of = (table: object, values: object): [Key, unknown][] =>
    Object.entries(table).filter(([, key]) => key.secret)
      .map(([field, key]) => [key, Reflect.get(values, field)]);
  return new Map([
    ...of(PLAIN, config),
    ...of(TLS, config.tls),
    ...of(QUORUM_TLS, config.quorumTls),
  ]);
}

const JAAS_USERS = "the users of the JAAS file";

/** Live settings without a row of their own. */
const USERS: Readonly<Record<string, (config: Config) => { readonly size: number } | null>> = {
  "superUser.*": ({ superUsers, superUser }) =>
    new Set([...superUsers].filter((one) => one !== superUser)),
  [JAAS_USERS]: ({ saslUsers }) => saslUsers,
};

/** Other settings without a row of their own. */
const REST: Readonly<Record<string, (config: Config) => unknown>> = {
  myid: ({ sid }) => String(sid),
  "authProvider.*": ({ authSchemes }) => authSchemes,
  "metricsProvider.*": ({ metricsSettings }) => metricsSettings,
  "the JAAS file": (config) => [config.saslService, config.memberLogins],
};

const textOf = (value: unknown): string =>
  JSON.stringify(
    value,
    (_, part) => part instanceof Map || part instanceof Set ? [...part].sort() : part,
  );

function changedRest(running: Config, fresh: Config): string[] {
  return Object.keys(REST).filter((key) => textOf(REST[key](running)) !== textOf(REST[key](fresh)));
}

function changedMembers(running: Membership, fresh: Membership): string[] {
  const [before, now] = [running, fresh].map((members) => dynamicFileText(members).split("\n"));
  const lines = [...before, ...now].filter((line) => before.includes(line) !== now.includes(line));
  return [...new Set(lines.filter((line) => line !== "").map((line) => line.split("=")[0]))];
}
