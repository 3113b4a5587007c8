// PEM: blocks of base64 between BEGIN and END lines. Text around the blocks is skipped, as tools
// write it there.

import { Buffer } from "node:buffer";

/** A group that repeats for each character would overflow the stack at a few megabytes. */
const BLOCK = /-----BEGIN ([A-Z0-9 ]{1,64})-----([^-]*(?:-(?!----)[^-]*)*)-----END \1-----/g;

/** The contents of all blocks with this label. */
export function pemBlocks(bytes: Uint8Array, label: string): Uint8Array[] {
  return [...textOf(bytes).matchAll(BLOCK)].filter((match) => match[1] === label)
    .map((match) => new Uint8Array(Buffer.from(match[2], "base64")));
}

/** The first private key of any kind, as text with its BEGIN and END lines. */
export function pemKey(bytes: Uint8Array): string | null {
  const found = [...textOf(bytes).matchAll(BLOCK)].find((match) =>
    match[1].endsWith("PRIVATE KEY")
  );
  return found?.[0] ?? null;
}

/** Whether a block lacks its END line, as in a copy that broke off. Readers skip such a block. */
export function hasOpenBlock(bytes: Uint8Array): boolean {
  return textOf(bytes).replace(BLOCK, "").includes("-----BEGIN ");
}

export function pemText(label: string, der: Uint8Array): string {
  const lines = Buffer.from(der).toString("base64").match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
