// Decides which blocks of a PEM store are its certificates, and what to tell the operator about the
// others (tls-sasl.md 3).
//
// Must agree with Java's PemReader.

import { isFault } from "../../base/errors.ts";
import { parseCertificate } from "./certificate.ts";
import { Der } from "./der.ts";
import { allBlocks, contentOf, hasOpenBlock, isKey, type PemBlock } from "./pem.ts";

/** `isLeftOut`: the block is not used. Otherwise it is used, but perhaps not as its writer meant. */
export interface PemRemark {
  readonly isLeftOut: boolean;
  readonly why: string;
}

/** Other labels of a certificate. Behind a trusted one, OpenSSL writes what it is trusted for. */
const OTHER_LABELS = /^(TRUSTED|X\.?509) CERTIFICATE$/;
/** Java skips a block with any other character, even a space. */
const JAVA_BODY = /^\s+[A-Za-z0-9+/=][A-Za-z0-9+/=\r\n]*$/;
const SPACED_BODY = /^[A-Za-z0-9+/=\s]*$/;

interface Reading {
  readonly der: Uint8Array | null;
  /** Completes the sentence "The block …". */
  readonly remark: string | null;
}

export const pemCertificates = (bytes: Uint8Array): Uint8Array[] =>
  allBlocks(bytes).flatMap((block) => readBlock(block).der ?? []);

/** What a server uses of one file, which may be its key store and its trust store at once. */
export interface PemUse {
  readonly takesKey: boolean;
  takes(certificate: Uint8Array): boolean;
}

/** One for each block that does not have its plain effect. */
export function pemRemarks(bytes: Uint8Array, use: PemUse): PemRemark[] {
  const blocks = allBlocks(bytes);
  const key = use.takesKey ? blocks.find(isKey) : undefined;
  const remarks = blocks.flatMap((block, at) => {
    if (block === key) return [];
    const { der, remark } = readBlock(block);
    const say = (isLeftOut: boolean, text: string): PemRemark => (
      { isLeftOut, why: `block ${at + 1} (${block.label}) ${text}` }
    );
    if (isKey(block)) return say(true, key ? "is a second key" : "is a key in a trust store");
    if (der !== null && !use.takes(der)) return say(true, "is not in the chain of the key");
    return remark === null ? [] : say(der === null, remark);
  });
  if (!hasOpenBlock(bytes)) return remarks;
  return [...remarks, { isLeftOut: true, why: "a block lacks a proper BEGIN or END line" }];
}

function readBlock(block: PemBlock): Reading {
  const { label, body } = block;
  const leftOut = (remark: string): Reading => ({ der: null, remark });
  if (label !== "CERTIFICATE" && !OTHER_LABELS.test(label)) return leftOut("is not a certificate");
  if (!JAVA_BODY.test(body)) {
    // A certificate may be indented, as in the text of a program. That does not withdraw it.
    return label === "CERTIFICATE" && SPACED_BODY.test(body)
      ? { der: contentOf(block), remark: "has spaces in its lines, so Java would skip it" }
      : leftOut("has other characters than base64, as if it were commented out");
  }
  const content = contentOf(block);
  if (label === "CERTIFICATE") return { der: content, remark: null };
  try {
    const { der } = parseCertificate(Der.first(content).whole);
    const remark = "has trust settings; as in Java, they limit nothing, and it counts for all uses";
    return { der, remark: der.length < content.length ? remark : null };
  } catch (error) {
    // Leaving a block out only narrows the trust, so the rest of the store still loads.
    if (!isFault(error) && !(error instanceof TypeError)) throw error;
    return leftOut("is damaged");
  }
}
