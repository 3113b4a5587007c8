// Addresses as people and configurations write them: `host:port`, with brackets around IPv6.

/** Where a server listens. */
export interface Address {
  /** A name or an IP address; IPv6 without brackets. */
  readonly host: string;
  /** The TCP port. */
  readonly port: number;
}

/** Gets the addresses of a name that has several, and returns them in the order to try. */
export type AddressOrder = (addresses: readonly string[]) => readonly string[];

/** A host as it is written before a colon. */
export const bracketed = (host: string): string => host.includes(":") ? `[${host}]` : host;

export const addressText = ({ host, port }: Address): string => `${bracketed(host)}:${port}`;

const ANY_HOSTS = new Set(["0.0.0.0", "::", "[::]", "0:0:0:0:0:0:0:0"]);

/** Whether the host stands for all addresses of the machine. */
export const isAnyHost = (host: string): boolean => ANY_HOSTS.has(host);

/** Whether an address, or the name `localhost`, can be reached only from the same machine. */
export const isLoopback = (host: string): boolean =>
  /^(localhost|127(\.\d+){3}|0:0:0:0:0:0:0:1)$/.test(javaHost(host.toLowerCase()));

/** The address of a listener; an empty host means all addresses of the machine. */
export const listenerText = ({ host, port }: Address): string =>
  addressText({ host: host === "" ? "*" : host, port });

/** Reads what {@link addressText} prints, else null. With `usualPort`, the port may be left out. */
export function parseAddress(
  text: string,
  usualPort?: number,
): { readonly host: string; readonly port: number } | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(text);
  const port = Number(match?.[3] ?? usualPort);
  return match !== null && port <= 65535 ? { host: match[1] ?? match[2], port } : null;
}

/** The eight groups of an IPv6 address, without its zone; null for other text. */
export function ipv6Groups(host: string): number[] | null {
  const group = (high: string, low: string): string => (+high * 256 + +low).toString(16);
  const text = host.split("%")[0].replace(
    /:(\d+)\.(\d+)\.(\d+)\.(\d+)$/,
    (_, a, b, c, d) => `:${group(a, b)}:${group(c, d)}`,
  );
  const [head, tail, ...more] = text.split("::").map((side) => side === "" ? [] : side.split(":"));
  const missing = 8 - head.length - (tail?.length ?? 0);
  if (more.length > 0 || (tail === undefined ? missing !== 0 : missing < 1)) return null;
  const groups = [...head, ...new Array<string>(missing).fill("0"), ...tail ?? []];
  const isHex = groups.every((each) => /^[0-9a-f]{1,4}$/i.test(each));
  return isHex ? groups.map((each) => parseInt(each, 16)) : null;
}

/** A host as Java prints it: IPv4 in IPv6 as IPv4, IPv6 with all eight groups (client.md 5.5). */
export function javaHost(host: string): string {
  const groups = host.includes(":") ? ipv6Groups(host) : null;
  if (groups === null) return host;
  const text = groups.map((group) => group.toString(16)).join(":");
  if (!text.startsWith("0:0:0:0:0:ffff:")) return host.replace(/^[^%]*/, text);
  return groups.slice(6).map((group) => `${group >> 8}.${group & 255}`).join(".");
}
