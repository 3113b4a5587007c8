// What the variables of a container ask for, and the means with which each image's table reads
// them. variables.ts puts the tables together.

import type { Report } from "../entries.ts";

export type Image = "official" | "Confluent" | "Bitnami";
export type Env = Readonly<Record<string, string | undefined>>;

export interface Given {
  readonly value: string;
  readonly variable: string;
}

export interface Login {
  readonly user: string;
  readonly password: string;
}

/** Kubernetes and Docker make these for a service or a link with a name such as `zookeeper`. */
const isServiceLink = (name: string, value: string): boolean =>
  /_SERVICE_(HOST|PORT)(_|$)|_PORT_\d+_(TCP|UDP|SCTP)(_|$)|_ENV_/.test(name) ||
  /^(tcp|udp|sctp):\/\//.test(value);

export class Asked {
  /** The lines of zoo.cfg. Values are not escaped, because no image escapes them. */
  readonly lines: Map<string, Given> = new Map();
  /** The variables that are set and that only one image has. */
  readonly marks: Map<string, Image> = new Map();
  /** Variables for the server's process. */
  readonly exports: Map<string, string> = new Map();
  readonly ids: Given[] = [];
  /** The sections of a JAAS file. */
  readonly jaas: Given[] = [];
  /** The variables with the prefix of an image that no table has. */
  readonly unknown: string[] = [];
  readonly report: Report;
  readonly #values: Map<string, string> = new Map();
  readonly #read: Set<string> = new Set();

  constructor(env: Env, report: Report) {
    this.report = report;
    for (const name of Object.keys(env).sort()) {
      const value = env[name];
      if (value && !isServiceLink(name, value)) this.#values.set(name, value);
    }
  }

  /** The value of a variable; null if it is absent or empty. `image`: no other image has it. */
  take(variable: string, image: Image | null): string | null {
    const value = this.#values.get(variable) ?? null;
    this.#read.add(variable);
    if (value !== null && image !== null) this.marks.set(variable, image);
    return value;
  }

  replace(variable: string, value: string): void {
    if (value === "") this.#values.delete(variable);
    else this.#values.set(variable, value);
  }

  /** The variables with this beginning that no table has taken yet. */
  rest(prefix: string): string[] {
    return [...this.#values.keys()].filter((name) =>
      name.startsWith(prefix) && !this.#read.has(name)
    );
  }

  set(key: string, value: string, variable: string): void {
    this.lines.set(key, { value, variable });
  }

  /** Sets the key of each row whose variable has a value. */
  copy(keys: Readonly<Record<string, string>>, image: Image | null): void {
    for (const [variable, key] of Object.entries(keys)) {
      const value = this.take(variable, image);
      if (value !== null) this.set(key, value, variable);
    }
  }

  takeId(variable: string, image: Image): void {
    const value = this.take(variable, image);
    if (value !== null) this.ids.push({ value: value.trim(), variable });
  }

  /** Takes one of Logback's levels. */
  takeLogLevel(variable: string, image: Image): void {
    const level = LOG_LEVELS.get(this.take(variable, image)?.toLowerCase() ?? "");
    if (level !== undefined) this.exportUnlessSet("ZKPEER_LOG_LEVEL", level);
  }

  exportUnlessSet(variable: string, value: string): void {
    if (!this.#values.has(variable)) this.exports.set(variable, value);
  }

  /** The variables that name members. */
  get memberVariables(): string[] {
    const members = [...this.lines].filter(([key]) => /^server\.\d/.test(key));
    return [...new Set(members.map(([, { variable }]) => variable))];
  }
}

const LOG_LEVELS: ReadonlyMap<string, string> = new Map(Object.entries({
  all: "debug",
  trace: "debug",
  debug: "debug",
  info: "info",
  warn: "warn",
  error: "error",
  fatal: "error",
  off: "error",
}));

/** How many members a list names, in the form of any image. A list for clients names none. */
export const memberCount = (list: string): number =>
  list.split(/[\s,;]+/).filter((part) => /:\d+:\d+(:[a-z]+)?(::\d+)?$/i.test(part)).length;
