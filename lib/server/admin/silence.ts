// Why a server has not answered a question, and what an operator can do about it. Every command that
// asks a server gets one of these, so that all name the same cause.

export interface Silence {
  readonly state:
    /** No connection came about: nothing listens, or the name or the route is missing. */
    | "unreachable"
    /** It accepted the connection, but the time ran out before the end of its answer. */
    | "slow"
    /** It accepted the connection, and that ended without an answer. */
    | "closed"
    /** It answered that the word is not allowed. */
    | "refusing"
    /** It answered that it serves no clients. */
    | "looking"
    /** Its answer is not that of a ZooKeeper server. */
    | "foreign"
    /** Its port speaks TLS, and we have no stores, or stores that do not fit. */
    | "needs-tls"
    /** We speak TLS, and its port does not. */
    | "lacks-tls";
  readonly why: string;
}

export const TOO_SLOW: Silence = { state: "slow", why: "it did not answer in time" };

/** The member runs and may be well, but it cannot be asked in this way. */
export const isShutOut = ({ state }: { readonly state: string }): boolean =>
  state === "refusing" || state === "needs-tls" || state === "lacks-tls";

/** Nothing shows that a ZooKeeper server is at work there. */
export const isSilent = (facts: { readonly state: string }): boolean =>
  facts.state !== "serving" && facts.state !== "looking" && !isShutOut(facts);

/** How to get an answer to `word`. */
export function adviceFor({ state }: Pick<Silence, "state">, word: string): string {
  switch (state) {
    case "refusing":
      return `add ${word} to 4lw.commands.whitelist, or let the AdminServer answer (--admin-port)`;
    case "slow":
      return "raise --timeout; if that does not help, check its processor, memory and network";
    case "needs-tls":
      return "give --trust-store with the authority of its certificate, and --key-store with a " +
        "client certificate that it trusts";
    case "lacks-tls":
      return "leave out --trust-store, or give its secureClientPort";
    case "closed":
      return "read its log, and check maxClientCnxns and any proxy before it";
    case "looking":
      return "ask again when it serves";
    case "unreachable":
    case "foreign":
      return "check that it runs, and the way to its client port";
  }
}
