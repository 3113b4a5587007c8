// Recognises the files that people confuse: transaction logs, snapshots and packet captures. By
// their first bytes, also when they are compressed.

import { closeSync, openSync, readSync } from "node:fs";
import { gunzip, isCapture, isGzip } from "../../tools/capture/packets/pcap.ts";
import { LOG_MAGIC } from "../../server/store/log/reader.ts";
import { SNAPSHOT_MAGIC } from "../../server/store/snapshot/reader.ts";

export type FileKind = "log" | "snapshot" | "capture";

/** What each kind is, and the command that reads it. */
const ADVICE: Readonly<Record<FileKind, readonly [name: string, command: string]>> = {
  log: ["a transaction log", "zkpeer inspect log"],
  snapshot: ["a snapshot", "zkpeer inspect snapshot"],
  capture: ["a packet capture", "zkpeer decode"],
};

/** Enough for the first bytes of a compressed file. */
const HEAD_SIZE = 4096;
/** The first bytes of a stream that Java compressed with snappy: only snapshots are. */
const SNAPPY_MAGIC = 0x82534e41;

/** Null when the file is none of these, or cannot be read. */
export function kindOfFile(path: string): FileKind | null {
  const buffer = new Uint8Array(HEAD_SIZE);
  let length = 0;
  try {
    const file = openSync(path, "r");
    try {
      length = readSync(file, buffer, 0, HEAD_SIZE, 0);
    } finally {
      closeSync(file);
    }
    const head = buffer.subarray(0, length);
    return kindOf(isGzip(head) ? gunzip(head) : head);
  } catch {
    return null; // the command that reads the file says why it cannot
  }
}

function kindOf(head: Uint8Array): FileKind | null {
  if (head.length < 4) return null;
  const magic = new DataView(head.buffer, head.byteOffset).getUint32(0);
  if (magic === LOG_MAGIC) return "log";
  if (magic === SNAPSHOT_MAGIC || magic === SNAPPY_MAGIC) return "snapshot";
  return isCapture(head) ? "capture" : null;
}

/** "this is a snapshot; use zkpeer inspect snapshot FILE" */
export function adviceFor(kind: FileKind, file: string): string {
  const [name, command] = ADVICE[kind];
  return `this is ${name}; use ${command} ${file}`;
}
