// Addresses as people and configurations write them: `host:port`, with brackets around IPv6.

/** A host as it is written before a colon. */
export const bracketed = (host: string): string => host.includes(":") ? `[${host}]` : host;

export const addressText = (
  { host, port }: { readonly host: string; readonly port: number },
): string => `${bracketed(host)}:${port}`;

const ANY_HOSTS = new Set(["0.0.0.0", "::", "[::]", "0:0:0:0:0:0:0:0"]);

/** Whether the host stands for all addresses of the machine. */
export const isAnyHost = (host: string): boolean => ANY_HOSTS.has(host);

/** The address of a listener; an empty host means all addresses of the machine. */
export const listenerText = (
  { host, port }: { readonly host: string; readonly port: number },
): string => addressText({ host: host === "" ? "*" : host, port });

/** Reads what {@link addressText} prints, else null. With `usualPort`, the port may be left out. */
export function parseAddress(
  text: string,
  usualPort?: number,
): { readonly host: string; readonly port: number } | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(text);
  const port = Number(match?.[3] ?? usualPort);
  return match !== null && port <= 65535 ? { host: match[1] ?? match[2], port } : null;
}
