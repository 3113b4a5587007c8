// The table of a capture's client hosts, as the library and `--format summary-json` give it.

/** What went in one direction between a client host and its servers. */
export interface HostTraffic {
  /** TCP payload. Repeated bytes count once, and those that the capture lacks count too. */
  readonly bytes: number;
  /** TLS records, or ZooKeeper messages where the bytes are readable. */
  readonly records: number;
  /** Some bytes are in no record that could be read, so there were more records. */
  readonly hasMoreRecords: boolean;
}

/** A session timeout that a host has asked for, with the one that it was given. */
export interface HostTimeout {
  /** As in the connect request. */
  readonly askedMs: number;
  /** As in the server's response. */
  readonly givenMs: number;
  /** On how many connections. */
  readonly connections: number;
}

/** What the connections of one client host show together. */
export interface HostRow {
  /** Its address, IPv6 in brackets. */
  readonly host: string;
  /** Its connections, with the attempts that failed. */
  readonly connections: number;
  /** How many of them speak TLS. */
  readonly encrypted: number;
  /** How many of them began in the capture. */
  readonly opened: number;
  /** How many the host has closed or reset first. */
  readonly closedByHost: number;
  /** How many a server has closed, reset or refused. */
  readonly closedByServer: number;
  /** Those that a third machine has reset, and those whose first FIN the capture may lack. */
  readonly closedByUnknown: number;
  /** From the host to the servers. */
  readonly sent: HostTraffic;
  /** From the servers to the host. */
  readonly received: HostTraffic;
  /** The median time to an answer, up to 6 % too high; null if none was seen. */
  readonly usualMs: number | null;
  /** The longest time to an answer. */
  readonly longestMs: number | null;
  /** The longest wait that had no answer, as far as the capture shows. */
  readonly unansweredMs: number | null;
  /** The replies that could be read, without those to pings. */
  readonly replies: number;
  /** How many of these were errors. */
  readonly errors: number;
  /** The name of the commonest error, such as NONODE. */
  readonly commonestError: string | null;
  /** Its sessions that the leader has expired, or that a server has refused as expired. */
  readonly expiredSessions: number;
  /** Up to eight. Those that a server has changed come first, then the commonest. */
  readonly timeouts: readonly HostTimeout[];
}

/** The client hosts of a capture. */
export interface HostTable {
  /** The hosts with most bytes come first. */
  readonly rows: readonly HostRow[];
  /** Up to eight ports of the servers to which they connect. */
  readonly ports: readonly number[];
  /** There were too many hosts or connections: quiet hosts are missing, and counts may be off. */
  readonly isPartial: boolean;
}
