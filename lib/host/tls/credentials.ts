// The keys and certificates of one side of TLS, from its stores. New connections check the files
// again, at most once a second, and use changed ones. If new stores cannot be used, the old ones
// stay in use. Symbolic links, as in Kubernetes secrets, are followed.

import { concat, equals } from "@std/bytes";
import { Buffer } from "node:buffer";
import { createPrivateKey } from "node:crypto";
import { readFileSync } from "node:fs";
import process from "node:process";
import { createSecureContext, getCiphers, type SecureContext } from "node:tls";
import type { CertificateLife } from "../../base/certificate_life.ts";
import { Fault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import {
  type Certificate,
  keyWeakness,
  type Side,
  useProblem,
} from "../../server/tls/certificate.ts";
import { decideChain } from "../../server/tls/chain.ts";
import { opensslCipher } from "../../server/tls/ciphers.ts";
import { pemText } from "../../server/tls/pem.ts";
import { pemRemarks, type PemUse } from "../../server/tls/pem_certificates.ts";
import {
  chooseKey,
  type KeyMaterial,
  livesOf,
  readKeyStore,
  readTrustStore,
  type StoreType,
  withIssuers,
} from "../../server/tls/stores.ts";
import { formProblem, STRICT_FORM_HINT } from "../../server/tls/strict_form.ts";
import { pooledCallsOf } from "../disk/pool.ts";
import { call, type FileSteps, runLater, runNow } from "../disk/steps.ts";
import { diskFault } from "../system_errors.ts";
import { refuseOldDeno } from "../system/runtime.ts";
import { wholePath } from "../system/whole_path.ts";

export interface StoreFile {
  readonly path: string;
  readonly type: StoreType;
  readonly password: string;
  /** A file with the password, which wins over {@link password}. */
  readonly passwordPath: string | null;
  /** The files and contents of which the store consists. With them, `path` is only its name. */
  readonly parts?: readonly (string | Uint8Array)[];
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

export interface CredentialOptions {
  /** Null: this side shows no certificate. */
  readonly keyStore: StoreFile | null;
  /** Null: this side trusts no certificate. */
  readonly trustStore: StoreFile | null;
  /** If given, it replaces {@link keyStore} when we dial. */
  readonly clientKeyStore?: StoreFile | null;
  /** If given, it replaces {@link trustStore} for those who dial us. */
  readonly serverTrustStore?: StoreFile | null;
  readonly versions: readonly TlsVersion[];
  /** Names of the JDK or of OpenSSL; null: the suites with forward secrecy. */
  readonly ciphers: readonly string[] | null;
  /** False: the stores of the start stay in use. */
  readonly reloads: boolean;
  /** Whether other members see the certificate. Then the log tells if they must refuse it. */
  readonly isMember?: boolean;
  /** The sides in which others check our certificate by a trust store like ours. */
  readonly checkedAs?: readonly Side[];
}

export interface Credentials {
  readonly context: SecureContext;
  readonly anchors: readonly Certificate[];
}

type Contexts = Readonly<Record<Side, SecureContext>>;

/** What we use as one side: our keys, and the anchors by which we check the other side. */
interface Stores {
  readonly keyStore: StoreFile | null;
  readonly trustStore: StoreFile | null;
}

interface Contents {
  readonly keys: readonly KeyMaterial[];
  readonly anchors: readonly Certificate[];
}

interface Prepared extends Contents {
  /** The choice among several keys depends on the time, so each connection makes it. */
  readonly contextFor: (side: Side, now: number) => SecureContext;
}

interface Loaded extends Readonly<Record<Side, Prepared>> {
  /** Equal for stores with the same certificates. */
  readonly content: string;
}

const OTHER = { server: "client", client: "server" } as const;

/** What can be checked of a chain without a connection. */
const PLAIN_RULES = {
  needsStrictForm: false,
  isOptional: false,
  revocation: "none",
  hosts: null,
} as const;

const NEWLINE = Uint8Array.of(10);
const LOOK_EVERY: Millis = 1000;
export const LEFT_OUT = "a part of this store is left out";
const EXPIRED = "our own certificate has expired; others will refuse it";
const TOO_EARLY = "our own certificate is not valid yet; others will refuse it";
const UNTRUSTED =
  "our trust store refuses our own certificate, and so will members that have it too";
/** The warnings of a certificate that is of no use. */
export const REFUSALS: readonly string[] = [EXPIRED, TOO_EARLY, UNTRUSTED];
const UNUSABLE = "cannot be used as they are now, so the next start would fail";
/** Node's own default has RSA key exchange too. Deno has only suites with forward secrecy. */
const FORWARD_SECRET = "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES:!AESCCM";

export const isDeno = "deno" in process.versions;

export class CredentialFiles {
  readonly #options: CredentialOptions;
  readonly #stores: Readonly<Record<Side, Stores>>;
  readonly #note: Trace["note"];
  #current: Loaded;
  #seen: string;
  #lookedAt = Date.now();
  #lastProblem = "";
  /** Without reloads: how the files that were seen last differ from what is in use. */
  #difference: string | null = null;

  /** Throws Fault "CONFIG" when the stores cannot be used. */
  constructor(options: CredentialOptions, note: Trace["note"]) {
    refuseOldDeno("TLS");
    this.#options = options;
    const { keyStore, trustStore, clientKeyStore, serverTrustStore } = options;
    this.#stores = {
      server: { keyStore, trustStore: serverTrustStore ?? trustStore },
      client: { keyStore: clientKeyStore ?? keyStore, trustStore },
    };
    this.#note = note;
    this.#seen = this.#fingerprint();
    this.#current = this.#load();
  }

  /** For the next connection, in which we are `side`. */
  current(side: Side): Credentials {
    const now = Date.now();
    const isDue = (): boolean =>
      Math.abs(now - this.#lookedAt) >= LOOK_EVERY ||
      // Members connect rarely, and a test of their ports must not pass with stores that are gone.
      (this.#options.isMember === true && this.#fingerprint() !== this.#seen);
    if (this.#options.reloads && isDue()) {
      this.#lookedAt = now;
      this.#look();
    }
    const { contextFor, anchors } = this.#current[side];
    return { context: contextFor(side, now), anchors };
  }

  /** Of the certificates that new connections get. */
  get lives(): CertificateLife[] {
    return this.#shown(this.#current).flatMap(({ chain, anchors }) => livesOf(chain, anchors));
  }

  /** The certificate that we show now as `side`. */
  shownAs(side: Side): Certificate | undefined {
    return chooseKey(this.#current[side].keys, side, Date.now())?.chain[0];
  }

  /** Why the certificate that we show when we dial is not meant for that, or null. */
  get whyUnfitToDial(): string | null {
    const own = this.shownAs("client");
    // Java does not check the purpose of a certificate that is itself in its trust store.
    const isAnchor = this.#current.server.anchors.some(({ der }) => own && equals(der, own.der));
    return own === undefined || isAnchor ? null : useProblem(own, "client");
  }

  /** The chains that we show now, each with the anchors by which a server like us checks it. */
  #shown(loaded: Loaded) {
    const sides: Side[] = this.#options.isMember === true ? ["server", "client"] : ["server"];
    return sides.flatMap((side) => {
      const chain = chooseKey(loaded[side].keys, side, Date.now())?.chain;
      return chain === undefined ? [] : { side, chain, anchors: loaded[OTHER[side]].anchors };
    });
  }

  /** Reloads changed stores if that is allowed. Null: the files have what is in use. */
  whyNotLoaded(seen: string = this.#fingerprint()): string | null {
    if (this.#options.reloads) {
      this.#look(seen);
      return this.#lastProblem === "" ? null : UNUSABLE;
    }
    if (seen !== this.#seen || this.#difference === UNUSABLE) this.#difference = this.#compare();
    this.#seen = seen;
    return this.#difference;
  }

  /** The same for a server that serves. It waits for the files only if they must be read again. */
  async whyNotLoadedLater(): Promise<string | null> {
    // On Deno too, `stat` runs in the pool, so it needs no thread of its own.
    return this.whyNotLoaded(await runLater(this.#marks(), pooledCallsOf("key stores")));
  }

  #compare(): string | null {
    try {
      const isSame = contentOf(this.#read()) === this.#current.content;
      return isSame ? null : "have changed, but the old ones are still in use";
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      return UNUSABLE;
    }
  }

  /** Both sides get the same object if they have the same stores. */
  #read(): Record<Side, Contents> {
    const read = ({ keyStore, trustStore }: Stores): Contents => ({
      keys: keyStore === null ? [] : readStore(keyStore, readKeyStore),
      anchors: trustStore === null ? [] : readStore(trustStore, readTrustStore),
    });
    const server = read(this.#stores.server);
    const isSplit = Boolean(this.#options.clientKeyStore ?? this.#options.serverTrustStore);
    return { server, client: isSplit ? read(this.#stores.client) : server };
  }

  #look(seen: string = this.#fingerprint()): void {
    if (seen === this.#seen && this.#lastProblem === "") return;
    try {
      this.#current = this.#load();
      this.#note("info", "tls", "the key stores have changed; new connections use them", {
        files: this.#paths().join(", "),
      });
      this.#lastProblem = "";
    } catch (error) {
      const problem = (error as Error).message;
      if (problem !== this.#lastProblem) {
        this.#note("error", "tls", "a changed key store cannot be used; the old one stays in use", {
          why: problem,
        });
      }
      this.#lastProblem = problem;
    }
    this.#seen = seen;
  }

  #files(): StoreFile[] {
    const { keyStore, trustStore, clientKeyStore, serverTrustStore } = this.#options;
    return [keyStore, trustStore, clientKeyStore, serverTrustStore].flatMap((store) => store ?? []);
  }

  #paths(): string[] {
    return this.#files().flatMap((store) => [
      ...(store.parts ?? [store.path]).filter((part) => typeof part === "string"),
      ...(store.passwordPath === null ? [] : [store.passwordPath]),
    ]);
  }

  #fingerprint(): string {
    return runNow(this.#marks());
  }

  /** Changes when a file does. */
  *#marks(): FileSteps<string> {
    let marks = "";
    for (const path of this.#paths()) {
      try {
        const { ino, size, mtimeMs } = yield* call("stat", wholePath(".", path));
        marks += `${ino} ${size} ${mtimeMs},`;
      } catch {
        marks += "none,"; // Loading the file reports why it is missing.
      }
    }
    return marks;
  }

  #load(): Loaded {
    const found = this.#read();
    const server = this.#prepare("server", found.server);
    const client = found.client === found.server ? server : this.#prepare("client", found.client);
    const loaded = { server, client, content: contentOf(found) };
    this.#warnOfBlocks(found);
    this.#warnOfRefusals(loaded);
    return loaded;
  }

  #prepare(use: Side, { keys: found, anchors }: Contents): Prepared {
    const options = { ...this.#options, ...this.#stores[use] };
    const first = chooseKey(found, use, Date.now());
    const usual = contextsOf(first, anchors, options);
    const keys = found.flatMap((key) => {
      try {
        return [{
          ...key,
          contexts: key === first ? usual : contextsOf(key, anchors, options),
        }];
      } catch (error) {
        this.#note("warn", "tls", "one of several keys is left out", {
          certificate: key.chain[0].name,
          why: (error as Error).message,
        });
        return [];
      }
    });
    return {
      anchors,
      keys,
      contextFor: (side, now) => (chooseKey(keys, side, now)?.contexts ?? usual)[side],
    };
  }

  /** The rest of a store with a skipped block is sound, so the store is not refused. */
  #warnOfBlocks(found: Record<Side, Contents>): void {
    const { server, client } = this.#stores;
    const chains = [...found.server.keys, ...found.client.keys].flatMap(({ chain }) => chain);
    for (const [file, store] of new Map(this.#files().map((store) => [store.path, store]))) {
      if (store.type !== "PEM") continue;
      const isIn = (role: keyof Stores): boolean =>
        server[role]?.path === file || client[role]?.path === file;
      const use: PemUse = {
        takesKey: isIn("keyStore"),
        takes: (one) => isIn("trustStore") || chains.some(({ der }) => equals(der, one)),
      };
      for (const { isLeftOut, why } of readStore(store, (bytes) => pemRemarks(bytes, use))) {
        const text = isLeftOut ? LEFT_OUT : "a certificate in this store is unusual";
        this.#note("warn", "tls", text, { why, file });
      }
    }
  }

  #warnOfRefusals(loaded: Loaded): void {
    // One certificate often serves both sides, and each of its faults is told once.
    const told = new Set<string>();
    for (const { side, chain, anchors } of this.#shown(loaded)) {
      const [own] = chain;
      const file = this.#stores[side].keyStore?.path ?? "";
      const warn = (text: string, detail: Record<string, string>): void => {
        const line = JSON.stringify([text, detail, file]);
        if (!told.has(line)) this.#note("warn", "tls", text, { ...detail, file });
        told.add(line);
      };
      const unfit = keyWeakness(own.publicKey) ?? useProblem(own, side);
      if (unfit !== null) warn("others may refuse our own certificate", { why: unfit });
      const now = Date.now();
      if (own.notAfter < now) warn(EXPIRED, { expired: own.lastDay });
      else if (now < own.notBefore) warn(TOO_EARLY, { begins: own.firstDay });
      else if (this.#options.checkedAs?.includes(side) && anchors.length > 0) {
        const rules = { ...PLAIN_RULES, anchors, side };
        const decision = decideChain(chain.map(({ der }) => der), rules, now);
        if (decision.kind === "refused") warn(UNTRUSTED, { why: decision.why });
      }
      if (this.#options.isMember !== true) continue;
      const form = formProblem(own);
      if (form === null) continue;
      warn("members that run zkpeer on Deno will refuse our own certificate", {
        why: `${form}; ${STRICT_FORM_HINT}`,
      });
    }
  }
}

/**
 * The option `ca` names the authorities to a client, which may choose its certificate by them. Deno
 * also appends all of them to a server's chain. So it gets them only if they end that chain anyway.
 */
function contextsOf(
  own: KeyMaterial | undefined,
  anchors: readonly Certificate[],
  options: CredentialOptions,
): Contexts {
  const isEndless = haveCircle(anchors);
  if (!isDeno || isEndless) {
    const context = contextOf(own, isEndless ? [] : anchors, options);
    return { server: context, client: context };
  }
  const client = contextOf(own, [], options);
  if (own === undefined) return { server: client, client };
  // As on Node, the trust store may supply issuers that the key store lacks.
  const chain = withIssuers(own.chain, anchors);
  const end = chain.slice(Math.max(1, chain.length - anchors.length));
  const named = anchors.every((anchor) => end.some(({ der }) => equals(der, anchor.der)))
    ? end
    : [];
  const begin = chain.slice(0, chain.length - named.length);
  return { server: contextOf({ key: own.key, chain: begin }, named, options), client };
}

/**
 * Whether authorities have issued each other. Both runtimes complete the other side's chain from `ca`,
 * and would follow such a circle for ever.
 */
function haveCircle(anchors: readonly Certificate[]): boolean {
  let left = anchors.filter(({ issuer, subject, issuerKeyId, keyId }) =>
    issuer !== subject || (issuerKeyId ?? keyId) !== keyId
  );
  for (;;) {
    const issued = left.filter((one) =>
      left.some((other) => other !== one && other.subject === one.issuer)
    );
    if (issued.length === left.length) return left.length > 0;
    left = issued;
  }
}

function contextOf(
  own: KeyMaterial | undefined,
  authorities: readonly Certificate[],
  { keyStore, trustStore, versions, ciphers }: CredentialOptions,
): SecureContext {
  if (isDeno && own !== undefined) refuseKeyForDeno(own, keyStore?.path ?? "");
  const suites = ciphers === null ? null : cipherList(ciphers);
  // Node offers all suites of TLS 1.3 when a list has none of them. Only their names begin with TLS_.
  const hasTls13 = versions.includes("TLSv1.3") && (suites?.includes("TLS_") ?? true);
  const hasTls12 = versions.includes("TLSv1.2");
  if (!hasTls12 && !hasTls13) {
    throw new Fault("CONFIG", "only TLSv1.3 is enabled, and ciphersuites has no suite for it", {
      hint: "add TLS_AES_256_GCM_SHA384, or enable TLSv1.2",
    });
  }
  try {
    return createSecureContext({
      ...(own === undefined ? {} : { key: own.key, cert: own.chain.map(pemOf).join("") }),
      ca: authorities.map(pemOf),
      minVersion: hasTls12 ? "TLSv1.2" : "TLSv1.3",
      maxVersion: hasTls13 ? "TLSv1.3" : "TLSv1.2",
      ...SAFE_CONTEXT,
      ...(suites === null ? {} : { ciphers: suites }),
    });
  } catch (error) {
    const { message } = error as Error;
    throw new Fault("CONFIG", `the runtime cannot use this key store: ${message}`, {
      where: (keyStore ?? trustStore)?.path ?? "",
      hint: "RSA keys need 2048 bits, and signatures SHA-256 or better",
      cause: error,
    });
  }
}

/** Deno makes a context of any key, and then fails each handshake. */
function refuseKeyForDeno({ key, chain }: KeyMaterial, where: string): void {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = createPrivateKey(key);
  if (type === "rsa" || type === "ed25519") return;
  if (type === "ec" && keyWeakness(chain[0].publicKey) === null) return;
  const kind = details?.namedCurve ?? type;
  throw new Fault("CONFIG", `the runtime cannot use this ${kind} key`, {
    where,
    hint: "use a plain RSA key, Ed25519, or EC with P-256, P-384 or P-521",
  });
}

const SSL_OP_NO_TICKET = 0x4000;
/** Node's `disableRenegotiation()` has no effect on a socket that no `tls.Server` has made. */
const SSL_OP_NO_RENEGOTIATION = 0x4000_0000;

/** Forward secrecy, and a connection keeps the certificate that was checked. */
export const SAFE_CONTEXT = {
  ...(isDeno ? {} : { ciphers: FORWARD_SECRET }),
  // On Node, a resumed session would not show the whole chain again.
  secureOptions: SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION,
} as const;

const pemOf = ({ der }: Certificate): string => pemText("CERTIFICATE", der);

const contentOf = ({ server, client }: Record<Side, Contents>): string =>
  [server, client].map(({ keys, anchors }) =>
    [...keys.flatMap(({ chain }) => chain), ...anchors].map(pemOf).join("")
  ).join();

/** Throws Fault "CONFIG" with the file and the cause. */
export function readStore<T>(
  store: StoreFile,
  read: (bytes: Uint8Array, type: StoreType, password: string) => T,
): T {
  const { path, type, passwordPath } = store;
  const parts = (store.parts ?? [path]).map((part) =>
    typeof part === "string" ? readFile(part) : part
  );
  const bytes = concat(parts.flatMap((part, at) => at === 0 ? [part] : [NEWLINE, part]));
  const password = passwordPath === null
    ? store.password
    : Buffer.from(readFile(passwordPath)).toString("utf8").replace(/\r?\n$/, "");
  try {
    return read(bytes, type, password);
  } catch (error) {
    // The readers take fields by their position, so a missing field is a TypeError.
    if (!(error instanceof Fault || error instanceof TypeError)) throw error;
    const why = error instanceof Fault ? error.message : "it is damaged, and lacks a field";
    throw new Fault("CONFIG", `this ${type} store cannot be used: ${why}`, {
      where: path,
      cause: error,
    });
  }
}

function readFile(path: string): Uint8Array {
  try {
    return new Uint8Array(readFileSync(wholePath(".", path)));
  } catch (error) {
    const { message } = diskFault(error, "reading", path);
    throw new Fault("CONFIG", message, { cause: error });
  }
}

/** Throws Fault "CONFIG" for names that the runtime does not have. */
export function cipherList(names: readonly string[]): string {
  if (isDeno) {
    throw new Fault("CONFIG", "Deno does not let a server choose cipher suites", {
      hint: "take ssl.ciphersuites out, or run zkpeer on Node",
    });
  }
  const known = new Set(getCiphers().map((name) => name.toUpperCase()));
  return names.map((name) => {
    const own = opensslCipher(name);
    if (known.has(own.toUpperCase())) return own;
    throw new Fault("CONFIG", `the cipher suite ${name} is not available`, {
      hint: "take it out of ssl.ciphersuites",
    });
  }).join(":");
}
