// Who may use the guarded commands of the AdminServer. An administrator always may: the super user,
// or an id that `/` names with all permissions. Others may if hiding.ts finds nothing to hide from
// them. A caller logs in by the header `Authorization: SCHEME CREDENTIAL` (operations.md 3.3).
//
// Reads that header as Java's Commands does. Java also takes `world:anyone` for an administrator.

import { authenticate, type AuthOptions, ipIdOf, Perm, permits, x509Ids } from "../auth/mod.ts";
import { isLoopback, parseAddress } from "../base/address.ts";
import type { ACL, Id } from "../records/data.ts";
import { type ClientPort, namesBelow, type Protection, whyHidden, whyShutOut } from "./hiding.ts";

export interface Guard {
  /** Even if nothing is hidden, the header must be there. So a link on a web page has no effect. */
  readonly needsLogin: boolean;
  /** A caller on the server's machine needs no rights. */
  readonly admitsLoopback: boolean;
  /** The page also has the paths of znodes that are gone. */
  readonly showsPast?: boolean;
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
  readonly useForwardedFor: boolean;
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
const NOBODY: ACL = { perms: 0, id: { scheme: "world", id: "anyone" } };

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
  if (lists === null) {
    return { status: 503, error: "this server has no data yet by which to check the caller" };
  }
  const ids = idsOf(sender, isLocal, options);
  if (isAdministrator(ids, lists.rootAcl, options.auth)) return null;

  const hasCertificate = ids.some(({ scheme }) => scheme === "x509");
  const why = whyHidden(lists, options.auth, guard.showsPast) ??
    whyShutOut(clientPorts, { isLocal, calledHost, hasCertificate });
  if (why !== null) {
    const error = `${why}, so only an administrator may do this; ${
      adviceFor(guard, lists.rootAcl, options.auth)
    }`;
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
  const guard = { needsLogin: false, admitsLoopback: false };
  return refusalOf(guard, sender, { ...view, lists }, options) === null;
}

function isAdministrator(ids: readonly Id[], rootAcl: readonly ACL[], auth: AuthOptions): boolean {
  // An empty list would be open to everybody.
  const named = [NOBODY, ...rootAcl.filter(({ id }) => id.scheme !== "world")];
  for (let bit = 1; bit <= Perm.ALL; bit <<= 1) {
    if (!permits(named, bit, ids, { ...auth, skipACL: false })) return false;
  }
  return true;
}

/**
 * Keeps what the world may do below `/`, but takes its right to name administrators. `auth::cdrwa`
 * would be shorter, but it also names the certificate of the connection, which clients may share.
 */
const nameOne = ({ digestAlg }: AuthOptions): string =>
  "zkpeer shell -s HOST:PORT setAcl / digest:admin:$(printf %s admin:PASSWORD | " +
  `openssl dgst -${digestAlg.toLowerCase()} -binary | openssl base64 -A):cdrwa,world:anyone:cdrw`;

/** The shortest way in. It tells nothing of `/` but whether it still has its first access list. */
function adviceFor({ admitsLoopback }: Guard, rootAcl: readonly ACL[], auth: AuthOptions): string {
  const isUntouched = rootAcl.every(({ perms, id }) => id.scheme === "world" && perms === Perm.ALL);
  const login = isUntouched
    ? `name one with "${nameOne(auth)}" and your options for TLS or SASL, and log in as that user`
    : "log in as an id that / names with all permissions, or as the super user, but not by SASL";
  return admitsLoopback ? `call localhost on the server's machine, or ${login}` : login;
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
function idsOf(sender: Sender, isLocal: boolean, options: AccessOptions): readonly Id[] {
  const { headers, remote, certificateName } = sender;
  const words = (headers.get("authorization") ?? "").split(" ");
  while (words.length > 1 && words.at(-1) === "") words.pop(); // as Java's split does
  const [scheme, credential] = words;
  if (words.length > 2) return [];
  const known: Id[] = [];
  if (scheme === "ip") {
    const forwardedFor = options.useForwardedFor ? headers.get("x-forwarded-for") : undefined;
    const address = callerOf(remote, forwardedFor);
    // An entry for loopback does not mean those who only come through it.
    known.push({ scheme, id: isLoopback(address) && !isLocal ? "" : ipIdOf(address) });
  } else if (scheme === "x509" && certificateName !== undefined) {
    known.push(...x509Ids(certificateName, options.auth));
  }
  const bytes = credential === undefined ? null : new TextEncoder().encode(credential);
  const { ok, ids } = authenticate(scheme, bytes, known, options.auth);
  return ok ? ids : [];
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

/** The client address that a trusted proxy reports, otherwise the address of the connection. */
export function callerOf(remote: string, forwardedFor: string | undefined): string {
  const last = forwardedFor?.split(",").at(-1)?.trim() ?? "";
  return last === "" ? remote : last;
}
