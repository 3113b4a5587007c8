// PEM: blocks of base64 between BEGIN and END lines. Text around the blocks is skipped, as tools
// write it there.

import { Buffer } from "node:buffer";

/** A group that repeats for each character would overflow the stack at a few megabytes. */
const BLOCK = /-----BEGIN ([A-Z0-9 .]{1,64})-----([^-]*(?:-(?!----)[^-]*)*)-----END \1-----/g;

export interface PemBlock {
  readonly label: string;
  /** The text between its BEGIN and END lines. */
  readonly body: string;
  /** The same with those lines. */
  readonly text: string;
}

export const allBlocks = (bytes: Uint8Array): PemBlock[] =>
  Array.from(textOf(bytes).matchAll(BLOCK), ([text, label, body]) => ({ label, body, text }));

export const contentOf = ({ body }: PemBlock): Uint8Array =>
  new Uint8Array(Buffer.from(body, "base64"));

export const isKey = ({ label }: PemBlock): boolean => label.endsWith("PRIVATE KEY");

/** The contents of all blocks with this label. */
export const pemBlocks = (bytes: Uint8Array, label: string): Uint8Array[] =>
  allBlocks(bytes).filter((block) => block.label === label).map(contentOf);

/** The first private key of any kind, as text with its BEGIN and END lines. */
export const pemKey = (bytes: Uint8Array): string | null =>
  allBlocks(bytes).find(isKey)?.text ?? null;

/** Whether a BEGIN or END line belongs to no block, as in a copy that broke off. */
export function hasOpenBlock(bytes: Uint8Array): boolean {
  return /--(BEGIN|END)\s/i.test(textOf(bytes).replace(BLOCK, ""));
}

export function pemText(label: string, der: Uint8Array): string {
  const lines = Buffer.from(der).toString("base64").match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
