// Who may use the guarded commands of the AdminServer. An administrator always may. That is a super
// user of the configuration, and never an id in an ACL, which clients can change. Others may if
// hiding.ts finds nothing to hide from them. A caller logs in by the header
// `Authorization: SCHEME CREDENTIAL` (operations.md 3.3).
//
// Reads that header as Java's Commands does. Java admits whoever has all permissions on `/`.

import { type NameRule, passwordLogin } from "../auth/mechanism.ts";
import { authenticate, type AuthOptions, ipIdOf, saslIds, x509Ids } from "../auth/mod.ts";
import { isLoopback, parseAddress } from "../../base/address.ts";
import type { ACL, Id } from "../../codec/records/data.ts";
import {
  type ClientPort,
  namesBelow,
  type Protection,
  type Reach,
  whyHidden,
  whyShutOut,
} from "./hiding.ts";

export interface Guard {
  /** Even if nothing is hidden, the header must be there. So a link on a web page has no effect. */
  readonly needsLogin: boolean;
  /** A caller on the server's machine needs no rights. */
  readonly admitsLoopback: boolean;
  readonly reach: Reach;
}

export interface Sender {
  readonly headers: ReadonlyMap<string, string>;
  /** The addresses of the connection's two ends. */
  readonly remote: string;
  readonly local: string;
  readonly certificateName?: string;
}

export interface AccessOptions {
  readonly auth: AuthOptions;
  /** The passwords of the JAAS file's users, and the rule for their names. */
  readonly saslUsers: ReadonlyMap<string, string> | null;
  readonly saslNames: NameRule | null;
  /** The hosts that the configuration gives this server. Such a name may mean loopback here. */
  readonly ownHosts: readonly string[];
}

export interface AccessView {
  /** Without a quorum, as last seen. Null: the server has no data. */
  readonly lists: (Protection & { readonly rootAcl: readonly ACL[] }) | null;
  readonly clientPorts: readonly ClientPort[];
}

export interface Refusal {
  readonly status: number;
  readonly error: string;
}

const PROXY_HEADER = /^(forwarded|via|x-forwarded-.*|x-real-ip)$/;

/** Null: allowed. */
export function refusalOf(
  guard: Guard,
  sender: Sender,
  { lists, clientPorts }: AccessView,
  options: AccessOptions,
): Refusal | null {
  const { headers, local: calledHost } = sender;
  const fromElsewhere = originRefusal(headers);
  if (fromElsewhere !== null) return fromElsewhere;
  const isLocal = isOnThisMachine(sender, options.ownHosts);
  if (isLocal && guard.admitsLoopback) return null;
  const ids = idsOf(sender, options);
  if (ids.some(({ scheme }) => scheme === "super")) return null;
  if (lists === null) {
    return { status: 503, error: "this server has no data yet by which to check the caller" };
  }

  const hasCertificate = ids.some(({ scheme }) => scheme === "x509");
  const why = whyHidden(lists, options.auth, guard.reach) ??
    whyShutOut(clientPorts, { isLocal, calledHost, hasCertificate });
  if (why !== null) {
    const error = `${why}, so only an administrator may do this; ${adviceFor(guard, options.auth)}`;
    return { status: ids.length === 0 ? 401 : 403, error };
  }
  if (ids.length > 0 || !guard.needsLogin) return null;
  const isMissing = !headers.has("authorization");
  return {
    status: 401,
    error: isMissing ? "Auth info is missing for the command" : "Not authenticated",
  };
}

/** Whether metrics may name the znodes directly below `/` to this caller. */
export function mayListRoot(sender: Sender, view: AccessView, options: AccessOptions): boolean {
  const lists = view.lists && { ...view.lists, ...namesBelow(view.lists.rootAcl) };
  const guard: Guard = { needsLogin: false, admitsLoopback: false, reach: "paths" };
  return refusalOf(guard, sender, { ...view, lists }, options) === null;
}

/** The ways in. The text does not tell whether the server has a super user. */
function adviceFor({ admitsLoopback }: Guard, { digestEnabled, digestAlg }: AuthOptions): string {
  const local = admitsLoopback ? "call localhost on the server's machine, or " : "";
  const setting = digestEnabled
    ? "DigestAuthenticationProvider.superDigest=super:$(printf %s super:PASSWORD | " +
      `openssl dgst -${digestAlg.toLowerCase()} -binary | openssl base64 -A)`
    : "superUser=NAME_IN_THE_JAAS_FILE";
  return `${local}log in as the super user. To name one, an operator adds the output of ` +
    `"echo ${setting}" to each server's zoo.cfg, and sends the command reload to localhost there`;
}

/**
 * A proxy and a browser also connect from loopback, but for somebody else. A proxy says so in a
 * header. A site that points its own name at loopback has that name in `Host`.
 */
function isOnThisMachine({ remote, headers }: Sender, ownHosts: readonly string[]): boolean {
  if (!isLoopback(remote) || [...headers.keys()].some((name) => PROXY_HEADER.test(name))) {
    return false;
  }
  const host = parseAddress(headers.get("host") ?? "localhost", 80)?.host.toLowerCase();
  if (host === undefined) return false;
  return isLoopback(host) || ownHosts.some((own) => own.toLowerCase() === host);
}

/** Empty without a valid login. Its address or certificate counts only if it uses that scheme. */
function idsOf({ headers, remote, certificateName }: Sender, options: AccessOptions): Id[] {
  const words = (headers.get("authorization") ?? "").split(" ");
  while (words.length > 1 && words.at(-1) === "") words.pop(); // as Java's split does
  const [scheme, credential] = words;
  if (words.length > 2) return [];
  const known: Id[] = [];
  if (scheme === "ip") {
    known.push({ scheme, id: ipIdOf(remote) });
  } else if (scheme === "x509" && certificateName !== undefined) {
    known.push(...x509Ids(certificateName, options.auth));
  }
  const bytes = credential === undefined ? null : new TextEncoder().encode(credential);
  const { ok, ids } = authenticate(scheme, bytes, known, options.auth);
  return [...ok ? ids : [], ...scheme === "digest" ? jaasIds(credential ?? "", options) : []];
}

/** HTTP has no SASL exchange, so a user of the JAAS file sends `user:password` as a digest login. */
function jaasIds(credential: string, { auth, saslUsers, saslNames }: AccessOptions): Id[] {
  const colon = credential.indexOf(":");
  if (saslUsers === null || colon < 0) return [];
  const login = { user: credential.slice(0, colon), password: credential.slice(colon + 1) };
  const name = passwordLogin(login, saslUsers, saslNames);
  return name === null ? [] : saslIds(name, auth);
}

/**
 * Refuses a request that a page of another site has sent through a browser. That browser may have
 * an address or a certificate that we accept. Other clients send no `Origin`.
 */
export function originRefusal(headers: ReadonlyMap<string, string>): Refusal | null {
  const origin = headers.get("origin")?.toLowerCase();
  const host = headers.get("host")?.toLowerCase() ?? "";
  if (origin === undefined || [`http://${host}`, `https://${host}`].includes(origin)) return null;
  return { status: 403, error: "a web page of another origin must not send this command" };
}
