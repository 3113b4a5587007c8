// TLS on accepted and dialled sockets. The runtime encrypts and proves that the other side holds its
// key; who it may be is decided by lib/server/tls/chain.ts, the same for both runtimes. Half-open
// handshakes, plain bytes and wrong certificates cost their sender only: each has a time limit and
// a log line at most.

import { concat } from "@std/bytes";
import { isIP, type Socket } from "node:net";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { connect, type PeerCertificate, TLSSocket } from "node:tls";
import { bracketed } from "../../base/address.ts";
import type { Pace } from "../../base/client_turns.ts";
import { Fault } from "../../base/errors.ts";
import { FewLines } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { type Certificate, parseCertificate, type Side } from "../../server/tls/certificate.ts";
import { decideChain, type RevocationCheck } from "../../server/tls/chain.ts";
import type { MemberNames } from "../../server/tls/member_names.ts";
import { livesOf } from "../../server/tls/stores.ts";
import { type CredentialFiles, type Credentials, isDeno } from "./credentials.ts";
import { awaited } from "../loop_work.ts";
import { pauseReading } from "../net/reading.ts";
import { nameOf } from "../net/reverse_names.ts";
import type { RevocationProofs } from "./revocation_proofs.ts";
import type { SecuredSocket, SocketSecurity } from "./security.ts";
import { plainHost } from "../net/socket_link.ts";
import { tlsAbove } from "./tls_feed.ts";

export interface TlsPolicy {
  /** What accepted connections may speak; `any`: the first byte decides. */
  readonly accepts: "plain" | "tls" | "any";
  readonly dials: "plain" | "tls";
  /** Whether the side that dials must show a certificate. */
  readonly clientAuth: "none" | "want" | "need";
  readonly revocation: RevocationCheck;
  /** Whose names are checked. */
  readonly checksServerName: boolean;
  readonly checksClientName: boolean;
  /** On the ports of members: which trusted certificates are admitted, in both directions. */
  readonly memberNames?: MemberNames | null;
  /** Whether the name may be asked of the name server by the address. */
  readonly reverseLookup: boolean;
  /** How long a connection may take to show whether it is TLS. */
  readonly detectionMs: Millis;
  /** Handshakes at the same time; -1 for any number. */
  readonly handshakesMax: number;
  /**
   * A second check that a client's certificate must pass to give its owner a name. A client that
   * fails it stays connected without one. Null: nobody gets a name.
   */
  readonly namedBy?: TlsSecurity | null;
}

const HANDSHAKE_WITHIN: Millis = 10_000;
/** The first byte of a handshake. No frame and no four-letter word begins with it. */
const HANDSHAKE_BYTE = 0x16;
/** Most bytes of a client's first record that are kept until it is complete. */
const HELLO_BYTES_MAX = 4096;
/** Most bytes that are read while a handshake waits for its turn. */
const EARLY_BYTES_MAX = 16 * 1024;
/** Microseconds for the signature, which the runtime makes after our step has returned. */
const HANDSHAKE_COST = 2000;
const CHAIN_MAX = 10;

export class TlsSecurity implements SocketSecurity {
  readonly #files: CredentialFiles;
  readonly #policy: TlsPolicy;
  readonly #proofs: RevocationProofs;
  readonly #note: Trace["note"];
  /** Nobody may fill the log. The next line says how many refusals were left out. */
  readonly #lines = new FewLines(10_000, 10);
  #leftOut = 0;
  /** Counts of accepted connections. */
  readonly counts = { handshakes: 0, failed: 0, exceeded: 0, plain: 0 };

  constructor(
    files: CredentialFiles,
    policy: TlsPolicy,
    proofs: RevocationProofs,
    note: Trace["note"],
  ) {
    this.#files = files;
    this.#policy = policy;
    this.#proofs = proofs;
    this.#note = note;
  }

  accept(socket: Socket, done: (secured: SecuredSocket) => void, pace?: Pace): void {
    const { accepts, handshakesMax, detectionMs } = this.#policy;
    if (accepts === "plain") return done({ socket, certificateName: null });
    const from = `${bracketed(plainHost(socket.remoteAddress))}:${socket.remotePort}`;
    let isOver = false;
    const settle = (): boolean => {
      if (isOver) return false;
      isOver = true;
      clearTimeout(alarm);
      this.counts.handshakes -= 1;
      return true;
    };
    const refuse = (why: string): void => {
      if (!settle()) return;
      this.counts.failed += 1;
      socket.destroy();
      this.#logRefusal(from, why);
    };
    const acceptPlain = (): void => {
      if (accepts === "tls") {
        return refuse("Blocked insecure connection attempt: no TLS on a port that wants it");
      }
      // The runtime looks after a removed listener in its next turn, and would begin to read.
      setImmediate(awaited(() => {
        if (socket.destroyed) return void settle();
        pauseReading(socket);
        if (!settle()) return;
        this.counts.plain += 1;
        done({ socket, certificateName: null });
      }));
    };
    this.counts.handshakes += 1;
    let alarm = setTimeout(() => {
      socket.removeListener("readable", look);
      acceptPlain();
    }, detectionMs);
    socket.on("error", () => refuse("the connection broke off"));
    socket.on("close", () => void settle());
    if (handshakesMax >= 0 && this.counts.handshakes > handshakesMax) {
      this.counts.exceeded += 1;
      return refuse("too many TLS handshakes at the same time");
    }
    let hello: Uint8Array = new Uint8Array();
    let isWaiting = false;
    const limitTime = (): void => {
      clearTimeout(alarm);
      alarm = setTimeout(() => refuse("the TLS handshake took too long"), HANDSHAKE_WITHIN);
    };
    const begin = (): void => {
      if (isOver) return;
      limitTime();
      pace?.turns.spend(HANDSHAKE_COST);
      socket.removeListener("readable", look);
      socket.unshift(hello);
      this.#shake(socket, pace, refuse, (secured) => {
        if (settle()) done(secured);
      });
    };
    const look = (): void => {
      const before = hello.length;
      // Reading until nothing is left makes the runtime tell of the next bytes.
      for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) {
        hello = hello.length === 0 ? chunk : concat([hello, chunk]);
      }
      if (hello.length === before) return refuse("closed before the TLS handshake");
      if (hello[0] !== HANDSHAKE_BYTE) {
        socket.removeListener("readable", look);
        socket.unshift(hello);
        return acceptPlain();
      }
      if (isWaiting) {
        return hello.length > EARLY_BYTES_MAX
          ? refuse("too many bytes before our hello")
          : undefined;
      }
      if (before === 0) limitTime();
      if (!isWholeHello(hello)) return;
      if (pace === undefined) return begin();
      // The wait is ours, so it has no limit. We read on, and so skip a client that has given up.
      clearTimeout(alarm);
      isWaiting = true;
      pace.turns.run(pace.lane, begin);
    };
    socket.on("readable", look);
  }

  #shake(
    socket: Socket,
    pace: Pace | undefined,
    refuse: (why: string) => void,
    done: (secured: SecuredSocket) => void,
  ): void {
    const { clientAuth, checksClientName, memberNames } = this.#policy;
    const credentials = this.#files.current("server");
    const secure = tlsAbove(socket, (below) =>
      new TLSSocket(below, {
        isServer: true,
        secureContext: credentials.context,
        requestCert: clientAuth !== "none",
        rejectUnauthorized: false, // decided below
      }));
    secure.on("error", (error) => refuse(`the TLS handshake failed: ${error.message}`));
    closeAtErrors(secure);
    const left = (): void => refuse("closed during the TLS handshake");
    secure.on("close", left).on("end", left);
    const admit = (shown: Certificate | null): void =>
      this.#name(secure, shown, (certificateName) => done({ socket: secure, certificateName }));
    const check = (): void => {
      if (secure.destroyed) return;
      const address = plainHost(socket.remoteAddress);
      const hosts = checksClientName ? [address] : null;
      this.#decide(secure, credentials, "client", hosts, (outcome) => {
        if (outcome instanceof Fault) return refuse(outcome.message);
        if (outcome === null || !memberNames) return admit(outcome);
        memberNames.judgeCaller(
          outcome,
          address,
          (why) => why === null ? admit(outcome) : refuse(why),
        );
      });
    };
    secure.once("secure", () => {
      secure.off("end", left);
      pauseReading(secure);
      if (clientAuth === "none") done({ socket: secure, certificateName: null });
      else if (pace === undefined) check();
      else pace.turns.run("logins", check);
    });
  }

  #name(secure: TLSSocket, shown: Certificate | null, done: (name: string | null) => void): void {
    const { namedBy } = this.#policy;
    if (namedBy === undefined) return done(shown?.name ?? null);
    if (namedBy === null) return done(null);
    namedBy.#decide(secure, namedBy.#files.current("server"), "client", null, (outcome) => {
      done(outcome instanceof Fault ? null : outcome?.name ?? null);
    });
  }

  dialled(socket: Socket, host: string, done: (secured: SecuredSocket | Fault) => void): void {
    if (this.#policy.dials === "plain") return done({ socket, certificateName: null });
    const address = plainHost(socket.remoteAddress);
    const port = socket.remotePort ?? 0;
    const where = `${bracketed(address)}:${port}`;
    const credentials = this.#files.current("client");
    const secure = tlsAbove(socket, (below) =>
      connect({
        socket: below,
        secureContext: credentials.context,
        rejectUnauthorized: false, // decided below
        ...(isIP(host) === 0 ? { servername: host } : {}),
      }));
    let isOver = false;
    const finish = (result: SecuredSocket | Fault): void => {
      if (isOver) return;
      isOver = true;
      if (result instanceof Fault) secure.destroy();
      done(result);
    };
    const failed = (why: string): void =>
      finish(new Fault("LINK", `the TLS handshake failed: ${why}`, { where, isHandshake: true }));
    const refuse = (why: string): void => {
      this.#logRefusal(where, why);
      finish(new Fault("LINK", why, { isHandshake: true, isOurRefusal: true }));
    };
    secure.on("error", (error) => failed(error.message));
    closeAtErrors(secure);
    secure.on("close", () => failed("closed by the other side"));
    secure.once("secureConnect", () => {
      pauseReading(secure);
      const hosts = this.#policy.checksServerName ? [...new Set([address, host])] : null;
      this.#decide(secure, credentials, "server", hosts, (outcome) => {
        if (outcome instanceof Fault) return refuse(outcome.message);
        const why = outcome && this.#policy.memberNames?.judgeDialled(outcome, { host, port });
        if (why) return refuse(why);
        const certificateLives = livesOf(
          shownBy(secure).map(parseCertificate),
          credentials.anchors,
        );
        finish({ socket: secure, certificateName: outcome?.name ?? null, certificateLives });
      });
    });
  }

  /** `done` hears the accepted certificate, or null when there is none and none is needed. */
  #decide(
    secure: TLSSocket,
    { anchors }: Credentials,
    side: Side,
    hosts: readonly string[] | null,
    done: (outcome: Certificate | null | Fault) => void,
  ): void {
    const { clientAuth, revocation, reverseLookup } = this.#policy;
    const isOptional = side === "client" && clientAuth === "want";
    const refuse = (why: string): void => done(new Fault("LINK", why));
    let shown: Uint8Array[];
    try {
      shown = shownBy(secure);
    } catch (error) {
      // Deno parses the certificates after the first one only now.
      return refuse(`a certificate cannot be read: ${(error as Error).message}`);
    }
    // As in Java, a host that was dialled by name has no other name.
    const mayLookUp = reverseLookup && hosts !== null && hosts.every((host) => isIP(host) !== 0);
    const decide = (known: readonly string[] | null, tries: number): void => {
      const rules = {
        anchors,
        side,
        isOptional,
        revocation,
        hosts: known,
        needsStrictForm: isDeno,
      };
      const decision = decideChain(shown, rules, Date.now(), this.#proofs);
      if (decision.kind === "accepted") return done(decision.certificate);
      if (decision.kind === "proof wanted" && tries > 0) {
        return this.#proofs.fetch(decision.urls, () => decide(known, tries - 1));
      }
      if (decision.kind === "proof wanted") return refuse("revocation lists change too fast");
      const { kind, why } = decision;
      if (kind === "refused" || known !== hosts || !mayLookUp) return refuse(why);
      nameOf(hosts[0], (name) => name === null ? refuse(why) : decide([...hosts, name], tries));
    };
    decide(hosts, 3);
  }

  #logRefusal(from: string, why: string): void {
    if (!this.#lines.allows(`${from} ${why}`, performance.now())) return void this.#leftOut++;
    const more = this.#leftOut > 0 && { refusedWithoutLine: this.#leftOut };
    this.#note("warn", "tls", "a connection is refused", { from, why, ...more });
    this.#leftOut = 0;
  }
}

/**
 * Why a server that was dialled as `host` is refused; null if it is accepted. Without `anchors`, the
 * runtime's authorities must have issued its certificate.
 */
export function serverProblem(
  secure: TLSSocket,
  anchors: readonly Certificate[] | null,
  host: string,
): string | null {
  if (anchors === null && !secure.authorized) {
    return `the system does not trust its certificate: ${secure.authorizationError}`;
  }
  try {
    const shown = shownBy(secure);
    const decision = decideChain(shown, {
      anchors: anchors ?? shown.slice(0, 1).map(parseCertificate),
      side: "server",
      isOptional: false,
      revocation: "none",
      hosts: [host],
      needsStrictForm: isDeno,
    }, Date.now());
    if (decision.kind === "accepted") return null;
    return "why" in decision ? decision.why : decision.kind;
  } catch (error) {
    return `a certificate cannot be read: ${(error as Error).message}`;
  }
}

/**
 * After a damaged record, the runtimes leave the socket open and keep all further bytes. A socket
 * that no `tls.Server` has made reports that only by this undocumented event. A `tls.Server` would
 * not say which of its connections a socket belongs to.
 */
function closeAtErrors(secure: TLSSocket): void {
  secure.on("_tlsError", (error: Error) => secure.destroy(error));
  secure.on("error", () => secure.destroy());
}

/** The runtime's TLS is expensive to begin, so it has to wait for the first record to be complete. */
function isWholeHello(bytes: Uint8Array): boolean {
  if (bytes.length < 5) return false;
  return bytes.length >= Math.min(5 + bytes[3] * 256 + bytes[4], HELLO_BYTES_MAX);
}

/** What the other side has sent, its own certificate first. */
function shownBy(secure: TLSSocket): Uint8Array[] {
  const shown: Uint8Array[] = [];
  const seen = new Set<string>();
  let next: PeerCertificate | undefined = secure.getPeerCertificate(true);
  while (next?.raw !== undefined && shown.length < CHAIN_MAX && !seen.has(next.fingerprint256)) {
    seen.add(next.fingerprint256);
    shown.push(new Uint8Array(next.raw));
    next = "issuerCertificate" in next ? next.issuerCertificate as PeerCertificate : undefined;
  }
  return shown;
}
