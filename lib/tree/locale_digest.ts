// Non-ASCII names in the tree digests of Java servers up to Java 17. They encode a path in the
// default charset of the JVM, which is UTF-8 only with a matching locale. Their digests then differ
// from those of other servers although the trees are equal (storage.md 5.1).

import { crc32, CRC32_START } from "../base/crc32.ts";
import { finishDigest, isCounted, nodeDigest } from "./digest.ts";
import type { Tree } from "./tree.ts";

/** The charsets of Java without a UTF-8 locale, with the last character of each. */
const CHARSETS = { "US-ASCII": 0x7f, "ISO-8859-1": 0xff } as const;
export type LocaleCharset = keyof typeof CHARSETS;

const QUESTION_MARK = 0x3f;
const ASCII = /^[\0-\x7f]*$/;

/**
 * The charset with which a Java server computes `expected` for this tree; null when there is none,
 * which means that the trees differ. Reads every znode.
 */
export function charsetOfDigest(tree: Tree, expected: bigint): LocaleCharset | null {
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
export function missesDigest(tree: Tree): boolean {
  const { missed } = tree.check;
  return missed !== null && charsetOfDigest(tree, missed) === null;
}

/** Like Java's `String.getBytes`: a question mark for each character that the charset lacks. */
const encode = (text: string, last: number): Uint8Array =>
  Uint8Array.from([...text], (character) => {
    const code = character.codePointAt(0) ?? 0;
    return code <= last ? code : QUESTION_MARK;
  });

function forEachPath(tree: Tree, use: (path: string) => void): void {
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
