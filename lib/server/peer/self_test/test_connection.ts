// Tries a new connection to a port of another member, as an election would make it: name, route,
// TLS and SASL. It must not disturb that member.
//
// On the election port, a member's own sid would replace its link (quorum.md 1.3), and silence would
// block Java's listener. So we greet as an observer without an id (quorum.md 1.2). Java then logs
// three lines and closes. A zkpeer answers with its self-test report. If no answer comes, we close.

import { concat } from "@std/bytes";
import { type SelfTestReport, selfTestReportIn } from "../../admin/self_test_report.ts";
import { type Address, addressText } from "../../../base/address.ts";
import type { CertificateLife } from "../../../base/certificate_life.ts";
import { Fault } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Clock, Closable, Link, Network } from "../../../ports.ts";
import { clientPortsIn } from "../../../codec/wire/client_ports.ts";
import { CONSULTING_SID, NAMELESS_SID, writeInitialMessage } from "../../../codec/wire/election.ts";
import { ByteQueue } from "../../../codec/wire/frames.ts";
import { authenticate, type MemberSasl } from "../links/member_sasl.ts";

/** After this time without an answer, we close our side. */
const ANSWER: Millis = 500;
/** The answer is a notification. Its text follows its length and 44 bytes. */
const TEXT_AT = 48;
const ANSWER_MAX = 256 << 10;

export interface ConnectionTestPorts {
  /** Without SASL: the election port has the exchange after the greeting. */
  readonly network: Network;
  readonly sasl: MemberSasl | null;
  /** Asks a zkpeer to repeat its own tests. */
  readonly consults?: boolean;
  newClock(): Clock;
}

export interface ConnectionTestResult {
  /** Null: it has passed. */
  readonly fault: Fault | null;
  /** The other member has seen the connection, and may have logged it. */
  readonly isSeen: boolean;
  readonly report: SelfTestReport | null;
  readonly certificateLives: readonly CertificateLife[];
  /** Those that its line in the membership lacks. Only a zkpeer tells them. */
  readonly clientPorts: readonly Address[];
}

export type ConnectionTest = (
  ports: ConnectionTestPorts,
  to: Address,
  within: Millis,
  done: (result: ConnectionTestResult) => void,
) => Closable;

const UNSEEN = { isSeen: false, report: null, certificateLives: [], clientPorts: [] } as const;

export const testElectionPort: ConnectionTest = (ports, to, within, done) => {
  let step = ports.network.dial(to, within, (link) => {
    if (link instanceof Fault) {
      // The certificate of a server is judged after it has accepted the connection.
      return done({ ...UNSEEN, fault: link, isSeen: link.detail.isHandshake === true });
    }
    const over = (fault: Fault | null, answer: string): void => {
      const report = selfTestReportIn(answer);
      done({
        fault: report === null ? fault : null,
        isSeen: true,
        report,
        certificateLives: link.certificateLives ?? [],
        clientPorts: clientPortsIn(answer, to.host),
      });
    };
    const out = new Output();
    const sid = ports.consults === true ? CONSULTING_SID : NAMELESS_SID;
    writeInitialMessage(out, { sid, version: 0n, addresses: [] });
    link.write(out.take());
    const queue = new ByteQueue();
    const exchange = ports.sasl?.dial(queue, addressText(to), to.host) ?? null;
    const clock = ports.newClock();
    step = exchange === null
      ? awaitClose(link, clock, within, over)
      : authenticate(link, queue, exchange, clock, within, (passed) => {
        if (passed instanceof Fault) over(passed, "");
        else step = awaitClose(passed, clock, within, over);
      });
  });
  return { close: () => step.close() };
};

/** With TLS 1.3, a server refuses our certificate only now. A listener that hangs never closes. */
function awaitClose(
  link: Link,
  clock: Clock,
  within: Millis,
  done: (fault: Fault | null, answer: string) => void,
): Closable {
  const chunks: Uint8Array[] = [];
  let size = 0;
  const close = (): void => {
    clock.wakeAt(null, () => {});
    link.destroy();
  };
  const end = (fault: Fault | null): void => {
    close();
    done(fault, new TextDecoder().decode(concat(chunks).subarray(TEXT_AT)));
  };
  link.attach({
    bytes: (chunk) => {
      chunks.push(chunk);
      if ((size += chunk.length) > ANSWER_MAX) end(new Fault("LENGTH", "its answer is too long"));
    },
    drained: () => {},
    closed: end,
  });
  const { mono } = clock.now();
  clock.wakeAt(mono + ANSWER, () => {
    link.end();
    const late = new Fault("TIMEOUT", "it accepts a connection, but does not read from it");
    clock.wakeAt(mono + ANSWER + within, () => end(late));
  });
  return { close };
}

/** How a system says that packets do not get through. */
const NO_WAY: readonly unknown[] = ["EHOSTUNREACH", "ENETUNREACH", "EPERM", "EACCES"];

/** Only a leader listens on its quorum port. A refusal shows that packets get there and back. */
export const testQuorumPort: ConnectionTest = ({ network }, to, within, done) =>
  network.dial(to, within, (link) => {
    if (!(link instanceof Fault)) link.destroy();
    const isLost = link instanceof Fault &&
      (link.code === "TIMEOUT" || link.code === "RESOLVE" || NO_WAY.includes(link.detail.system));
    done({ ...UNSEEN, fault: isLost ? link : null });
  });

/** A member may have several addresses, and one is enough (quorum.md 1.9). */
export function testAnyAddress(
  testConnection: ConnectionTest,
  ports: ConnectionTestPorts,
  [first, ...others]: readonly Address[],
  within: Millis,
  done: (result: ConnectionTestResult) => void,
): Closable {
  let step = testConnection(ports, first, within, (result) => {
    if (result.fault === null || others.length === 0) done(result);
    else step = testAnyAddress(testConnection, ports, others, within, done);
  });
  return { close: () => step.close() };
}
