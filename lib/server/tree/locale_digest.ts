// Non-ASCII names in the tree digests of Java servers up to Java 17. They encode a path in the
// default charset of the JVM, which is UTF-8 only with a matching locale. Their digests then differ
// from those of other servers although the trees are equal (storage.md 5.1).

import { crc32, CRC32_START } from "../../base/crc32.ts";
import { type Epoch, epochOf } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Txn, TxnBody } from "../../codec/txn/txn.ts";
import { finishDigest, isCounted, nodeDigest } from "./digest.ts";
import type { TreeView } from "./view.ts";

/** The charsets of Java without a UTF-8 locale, with the last character of each. */
const CHARSETS = { "US-ASCII": 0x7f, "ISO-8859-1": 0xff } as const;
export type LocaleCharset = keyof typeof CHARSETS;

const QUESTION_MARK = 0x3f;
const ASCII = /^[\0-\x7f]*$/;

/**
 * The charset with which a Java server computes `expected` for this tree; null when there is none,
 * which means that the trees differ. Reads every znode.
 */
export function charsetOfDigest(tree: TreeView, expected: bigint): LocaleCharset | null {
  const own = tree.digest();
  const sums = new Map<LocaleCharset, bigint>([["US-ASCII", own], ["ISO-8859-1", own]]);
  let isAscii = true;
  forEachPath(tree, (path) => {
    const node = ASCII.test(path) ? undefined : tree.get(path);
    if (node === undefined || !isCounted(path)) return;
    isAscii = false;
    const data = tree.dataOf(node);
    const stat = tree.persisted(node);
    const usual = nodeDigest(path, data, stat);
    for (const [charset, sum] of sums) {
      const begun = crc32(CRC32_START, encode(path, CHARSETS[charset]));
      const content = data === null ? begun : crc32(begun, data);
      sums.set(charset, sum - usual + BigInt(finishDigest(content, stat)));
    }
  });
  if (isAscii) return null;
  const isMeant = (sum: bigint): boolean => BigInt.asIntN(64, sum) === expected;
  return [...sums].find(([, sum]) => isMeant(sum))?.[0] ?? null;
}

/** Whether the tree missed its latest digest, and no locale explains that. */
export function missesDigest(tree: TreeView & { check: { missed: bigint | null } }): boolean {
  const { missed } = tree.check;
  return missed !== null && charsetOfDigest(tree, missed) === null;
}

/**
 * Follows the digests of such a leader without reading every znode for each txn. The gap between
 * its digest and ours may change only with a txn that has a name beyond ASCII.
 */
export class LocaleGap {
  /** The leader's digest minus ours. */
  gap = 0n;
  readonly #tree: TreeView;
  readonly #note: Trace["note"];
  /** The epoch of the leader whose digest a charset has explained. */
  #epoch: Epoch | null = null;
  /** No charset explained a digest, and the tree has matched none since. */
  #isRefuted = false;

  constructor(tree: TreeView, note: Trace["note"]) {
    this.#tree = tree;
    this.#note = note;
  }

  matched(): void {
    this.gap = 0n;
    this.#isRefuted = false;
  }

  /** Whether the tree is right, although it lacks the digest of this txn. */
  explains(expected: bigint, { header, body }: Txn): boolean {
    if (this.#isRefuted) return false;
    const gap = expected - this.#tree.digest();
    const epoch = epochOf(header.zxid);
    const isKnown = epoch === this.#epoch && (gap === this.gap || !hasOnlyAscii(body));
    this.#isRefuted = !isKnown && !this.#hasCharset(expected, epoch);
    this.gap = this.#isRefuted ? 0n : gap;
    return !this.#isRefuted;
  }

  #hasCharset(expected: bigint, epoch: Epoch): boolean {
    const charset = charsetOfDigest(this.#tree, expected);
    if (charset === null) return false;
    if (epoch !== this.#epoch) {
      this.#note("warn", "digest", "the leader is a Java server whose locale is not UTF-8", {
        charset,
        hint: "the data are right; start Java servers with -Dfile.encoding=UTF-8",
      });
    }
    this.#epoch = epoch;
    return true;
  }
}

function hasOnlyAscii(body: TxnBody): boolean {
  if (body.kind === "multi") return body.parts.every((part) => hasOnlyAscii(part.body));
  if (body.kind === "closeSession") return body.paths?.every((path) => ASCII.test(path)) ?? false;
  return !("path" in body.record) || ASCII.test(body.record.path ?? "");
}

/** Like Java's `String.getBytes`: a question mark for each character that the charset lacks. */
const encode = (text: string, last: number): Uint8Array =>
  Uint8Array.from([...text], (character) => {
    const code = character.codePointAt(0) ?? 0;
    return code <= last ? code : QUESTION_MARK;
  });

function forEachPath(tree: TreeView, use: (path: string) => void): void {
  const parents = ["/"];
  for (let parent = parents.pop(); parent !== undefined; parent = parents.pop()) {
    const node = tree.get(parent);
    if (node === undefined) continue;
    const prefix = parent === "/" ? "/" : `${parent}/`;
    tree.forEachChild(node, (name) => {
      use(prefix + name);
      parents.push(prefix + name);
    });
  }
}
