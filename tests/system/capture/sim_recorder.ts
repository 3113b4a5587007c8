// Records the links of a simulated ensemble as packets. It adds what TCP would do: it acknowledges
// what arrives, repeats what does not, and resets what comes after a close.

import { ACK, FIN, RST, SYN } from "../../../lib/tools/capture/packets/ip.ts";
import {
  TcpPackets,
  writePcapHeader,
  writePcapPacket,
} from "../../../lib/tools/capture/packets/write.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";

const MSS = 1448;
const FIRST_REPEAT_MS = 200;
const SYN_REPEAT_MS = 1000;

export class Recorder {
  /** Each packet, with the hosts that see it. */
  packets = [];
  /** The dials that have failed, with `at`, `from`, `to` and `result`. */
  failures = [];
  #internet;
  #resets;
  /** The bytes at this port are replaced by TLS records. */
  #securePort;
  #dials = new Map();
  #ends = new Map();
  #port = 50_000;

  /** `resets`: a closed socket sends RST, as one with unread bytes does. */
  constructor(internet, resets, securePort = null) {
    this.#securePort = securePort;
    this.#internet = internet;
    this.#resets = resets;
    internet.sniffer = this;
  }

  /** A pcap file from the time `from` on, made at one host, or at a switch that sees all. */
  capture(from, host = null) {
    const out = new Output();
    writePcapHeader(out);
    for (const { at, bytes, hosts } of this.packets) {
      const isSeen = at >= from && (host === null || hosts.includes(host));
      if (isSeen) writePcapPacket(out, 1.7e15 + Math.round(at * 1000), bytes);
    }
    return out.view();
  }

  tried(dial, from, to, result) {
    const { now } = this.#internet.world;
    const isNew = !this.#dials.has(dial);
    if (isNew) this.#dials.set(dial, { ends: this.#pair(from, to), next: now, wait: 0 });
    const state = this.#dials.get(dial);
    const [near, far] = state.ends;
    if (typeof result === "string" && (isNew || result === "refused")) {
      this.failures.push({ at: now, from, to, result });
    }
    if (result === "dropped" && now < state.next) return;
    state.next = now + (state.wait = 2 * state.wait || SYN_REPEAT_MS);
    this.#emit(near, SYN, -1);
    if (result === "refused") this.#emit(far, RST | ACK, 0);
    if (typeof result === "string") return;
    this.#emit(far, SYN | ACK, -1);
    this.#emit(near, ACK, 0);
    this.#ends.set(result, near).set(result.other, far);
  }

  wrote(link, plain) {
    const end = this.#ends.get(link);
    const bytes = end.isSecure ? encrypted(plain, end) : plain;
    for (let at = 0; at < bytes.length; at += MSS) this.#send(link, bytes.slice(at, at + MSS));
  }

  ended(link, isGone) {
    const end = this.#ends.get(link);
    if (end.hasEnded || end.isReset) return;
    end.hasEnded = true;
    end.isGone = isGone;
    if (isGone && this.#resets && !end.other.hasEnded) this.#reset(end);
    else this.#send(link, null);
  }

  healed() {
    for (const end of this.#ends.values()) {
      for (const segment of [...end.open]) this.#transmit(end, segment);
    }
  }

  #pair(from, to) {
    const addresses = [{ host: from, port: this.#port++ }, to];
    const packets = new TcpPackets(addresses);
    const ends = addresses.map(({ host }, side) => (
      { side, host, packets, next: 0, got: 0, open: [], isSecure: to.port === this.#securePort }
    ));
    [ends[0].other, ends[1].other] = [ends[1], ends[0]];
    return ends;
  }

  /** Whether the packet arrives. */
  #emit(end, flags, seq, payload?) {
    const { side, host, other, packets, got } = end;
    const arrives = !this.#internet.isCut(host, other.host);
    this.packets.push({
      at: this.#internet.world.now,
      bytes: packets.make(side, { flags, seq: seq + 1, ack: got + 1 }, payload),
      hosts: arrives ? [host, other.host] : [host],
    });
    return arrives;
  }

  /** `bytes` null: the FIN. */
  #send(link, bytes) {
    const end = this.#ends.get(link);
    if (end.isReset) return;
    const segment = { seq: end.next, bytes, size: bytes?.length ?? 1 };
    end.next += segment.size;
    end.open.push(segment);
    // A sender that waits for a timeout sends nothing new.
    if (!end.isRepeating) this.#transmit(end, segment);
    if (end.open[0] === segment) this.#repeat(end, segment, FIRST_REPEAT_MS);
  }

  #repeat(end, segment, ms) {
    this.#internet.world.after(ms, () => {
      end.isRepeating = !end.isReset && end.open[0] === segment;
      if (!end.isRepeating) return;
      this.#transmit(end, segment);
      this.#repeat(end, segment, 2 * ms);
    });
  }

  #transmit(end, { seq, bytes, size }) {
    const { other } = end;
    if (
      end.isReset || !this.#emit(end, bytes === null ? FIN | ACK : ACK, seq, bytes ?? undefined)
    ) {
      return;
    }
    if (other.isReset || (other.isGone && bytes !== null)) return this.#reset(other);
    if (seq === other.got) other.got += size;
    if (!this.#emit(other, ACK, other.open[0]?.seq ?? other.next)) return;
    end.open = end.open.filter((one) => one.seq + one.size > other.got);
    if (end.open.length === 0) end.isRepeating = false;
  }

  #reset(end) {
    end.isReset = true;
    if (this.#emit(end, RST | ACK, end.next)) end.other.isReset = true;
  }
}

/** Records of about the same length, which begin with a hello. */
function encrypted({ length }, { side, next }) {
  const record = (type, body) => [type, 3, 3, body.length >> 8, body.length & 255, ...body];
  const hello = next === 0 ? record(22, [side + 1, 0, 0, 0]) : [];
  return Uint8Array.from([...hello, ...record(23, Array(Math.min(length, 1000) + 33).fill(0xaa))]);
}
