// What the page of the console asks its server, and what it gets. Ids are hexadecimal strings.

import type { Status } from "../status/status.ts";
import type { Table } from "../../server/usage/table.ts";

export interface ConsoleData {
  /** Why the tree cannot be read here; null if it can. */
  readonly treeRefusal: string | null;
}

export interface VisitorLogin {
  readonly scheme: "digest" | "sasl";
  readonly user: string;
  readonly password: string;
}

export interface Question {
  readonly ask: keyof Answers;
  readonly path: string;
  /** Only names or sessions that contain this text are listed. */
  readonly find: string;
  /** The list of children continues behind this name. */
  readonly after: string;
  readonly login: VisitorLogin | null;
}

export interface Answers {
  readonly status: Status;
  readonly sessions: SessionList;
  readonly usage: UsageView;
  readonly znode: ZnodeView;
  readonly search: SearchResult;
}

export interface SessionList {
  /** Those with the highest present rate. */
  readonly rows: readonly {
    readonly id: string;
    readonly client: string;
    readonly member: string;
    readonly timeoutMs: number;
    readonly requestsPerSecond: number;
    /** Since the connection began. */
    readonly received: number;
    readonly lastOp: string;
    readonly latencyMs: number;
  }[];
  readonly count: number;
  /** A sentence for each member that did not tell its sessions. */
  readonly unknown: readonly string[];
}

/** What `zkpeer top` shows. All its text is safe to print. */
export interface UsageView {
  readonly summary: readonly string[];
  /** Sentences about what the tables lack. */
  readonly gaps: readonly string[];
  readonly tables: readonly Table[];
}

export interface ZnodeView {
  readonly base64: string;
  readonly dataLength: number;
  readonly version: number;
  readonly created: { readonly zxid: string; readonly time: number };
  readonly changed: { readonly zxid: string; readonly time: number };
  /** The session of an ephemeral. */
  readonly owner: string | null;
  readonly acl: readonly { readonly id: string; readonly rights: string }[];
  /** One page of the matching names, sorted. */
  readonly children: readonly string[];
  /** How many names match, and how many of them come before this page. */
  readonly count: number;
  readonly skipped: number;
}

export interface SearchResult {
  readonly paths: readonly string[];
  /** Znodes whose children the visitor may not see. */
  readonly shut: number;
  readonly isComplete: boolean;
}
