// Which members the kit plays, from the configuration of the tested server. The kit only plays on
// this machine, so that it can never vote in an ensemble that is in use.

import { isAnyHost, isLoopback } from "../../../base/address.ts";
import { Fault } from "../../../base/errors.ts";
import { type Config, configText } from "../../../server/config/config.ts";
import type { Ensemble, Place } from "./stage.ts";

const refuse = (why: string, hint: string): Fault => new Fault("CONFIG", why, { hint });

/** Throws Fault CONFIG when the kit cannot or must not play the other members. */
export function ensembleOf(config: Config): Ensemble {
  const { membership, sid, tickTimeMs, initLimitTicks, syncLimitTicks } = config;
  const members = [...membership.members.values()].sort((a, b) => a.sid < b.sid ? -1 : 1);
  if (members.length !== 3 || members.some(({ role }) => role !== "participant")) {
    throw refuse("the configuration must name three voters", "write three server.N lines");
  }
  if (members[1].sid !== sid) {
    throw refuse(
      `the tested server must have the id between the two others, ${members[1].sid}, not ${sid}`,
      "the file myid in dataDir has the id",
    );
  }
  if (config.sslQuorum) {
    throw refuse("the other members speak no TLS", "set sslQuorum=false");
  }
  const places = members.map((member): Place => {
    const [{ host, quorumPort, electionPort }] = member.addresses;
    if (!isLoopback(host)) {
      throw refuse(
        `server.${member.sid} is at ${host}; the test plays members of this machine only`,
        "use 127.0.0.1 in all server.N lines",
      );
    }
    return {
      sid: member.sid,
      quorum: { host, port: quorumPort },
      election: { host, port: electionPort },
    };
  });
  const { client } = config;
  if (
    client === null || !(client.host === null || isAnyHost(client.host) || isLoopback(client.host))
  ) {
    throw refuse("the tested server needs a client port on this machine", "set clientPort=2181");
  }
  const [lower, server, higher] = places;
  const host = client.host === null || isAnyHost(client.host) ? server.quorum.host : client.host;
  return {
    server,
    lower,
    higher,
    client: { host, port: client.port },
    tickMs: tickTimeMs,
    initMs: tickTimeMs * initLimitTicks,
    syncMs: tickTimeMs * syncLimitTicks,
    configText: configText(membership),
  };
}
