// What the decoder hands to the script of its report. Times are milliseconds after the first packet.

export interface ReportData {
  /** Wall clock of the first packet, nanoseconds since 1970. */
  readonly origin: string;
  readonly start: string;
  readonly end: number;
  readonly facts: readonly (readonly [name: string, value: string])[];
  readonly findings: readonly FindingRow[];
  /** A sentence after the findings, or in their place. */
  readonly verdict: string;
  /** The last line of the page. */
  readonly judged: string;
  /** A sentence before the findings, if a part of the capture could not be read. */
  readonly loss: string;
  /** Null if the capture has no client. */
  readonly hosts: HostsTable | null;
  readonly tables: readonly BarTable[];
  /** How many messages were left out, and a sentence about all that was. */
  readonly left: number;
  readonly more: string;
  /** The stretches of time in which messages were left out. */
  readonly gaps: readonly (readonly [from: number, to: number])[];
  readonly lanes: readonly Lane[];
  readonly messages: readonly MessageRow[];
  readonly incidents: readonly IncidentRow[];
  /** Names of fields, by number. */
  readonly fields: readonly string[];
}

export interface FindingRow {
  readonly severity: "critical" | "warning" | "notice";
  readonly time: number;
  readonly words: string;
  /** The options that show its messages, as they are typed. */
  readonly filter: string;
}

export interface HostsTable {
  readonly title: string;
  /** The upper line of heads, with the number of columns below each. */
  readonly groups: readonly (readonly [name: string, columns: number])[];
  readonly heads: readonly string[];
  /** The first cell of a row is its host. */
  readonly rows: readonly (readonly string[])[];
  readonly notes: readonly string[];
}

export interface BarTable {
  readonly title: string;
  /** That of name and note, then one for each cell. */
  readonly heads: readonly string[];
  readonly rows: readonly BarRow[];
}

export interface BarRow {
  readonly name: string;
  readonly note: string;
  readonly cells: readonly string[];
  /** The length of its bar, from 0 to 1. */
  readonly share: number;
  /** The options that show its messages; none if no filter can. */
  readonly filter: readonly string[];
  /** It keeps growing, or nears a limit. */
  readonly isNamed: boolean;
}

/** A column of the sequence diagram. Its heading has two short lines. */
export interface Lane {
  readonly name: string;
  readonly heading: readonly [string, string];
  readonly isClient: boolean;
}

/** A `Subject` of the decoder's filter as JSON, with ids in hex. Its texts are not escaped. */
export interface SubjectRow {
  readonly time: number;
  readonly names: readonly string[];
  readonly path: string | null;
  readonly parts: readonly { readonly op: string; readonly path: string }[];
  readonly session: string | null;
  readonly sids: readonly (string | null)[];
  readonly addresses: readonly string[];
  readonly zxid: string | null;
  readonly hasFailed: boolean;
  readonly took: number | null;
}

export interface MessageRow
  extends
    SubjectRow,
    Readonly<Record<"n" | "connection" | "size" | "lost", number>>,
    Readonly<Record<"protocol" | "kind" | "name" | "note" | "base64", string>>,
    Readonly<Record<"xid" | "latency" | "about", number | null>>,
    Readonly<Record<"result", string | null>> {
  /** Its path or its parts, as they are shown. */
  readonly target: string | null;
  /** It is a multi with more parts than the page has. */
  readonly lacksParts?: true;
  /** The place in `incidents` of the write that it is a step of. */
  readonly write?: number;
  readonly lanes: readonly [from: number, to: number];
  readonly spans: readonly (readonly [start: number, end: number, field: number, value: string])[];
}

export interface IncidentRow extends SubjectRow {
  /** Of the type "connection" there are only those that failed. */
  readonly type: string;
  readonly from: number;
  readonly words: string;
  /** The stretches of a write. */
  readonly hops: readonly (readonly [name: string, from: number, to: number])[];
}
