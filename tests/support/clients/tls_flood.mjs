// Keeps connections to a TLS port of this machine open that never finish their handshake, and
// others that send plain bytes. Closed ones are opened again. Prints `ready`, then `opened N`.
//
// Arguments: port, half-open connections, plain connections, seconds.

import { Buffer } from "node:buffer";
import { connect } from "node:net";
import process from "node:process";
import { clearTimeout, setTimeout } from "node:timers";
import { setTimeout as wait } from "node:timers/promises";

const [port, half, plain, seconds] = process.argv.slice(2).map(Number);
/** The begin of a ClientHello of 513 bytes. */
const HELLO = Buffer.from("160301020001", "hex");
/** The frame of a ConnectRequest without TLS. */
const PLAIN = Buffer.concat([Buffer.from("0000002d", "hex"), Buffer.alloc(45)]);
const PER_STEP = 100;
const STEP_MS = 20;

let opened = 0;
let isOver = false;
const timers = new Set();

function keepOpen(bytes, pauseMs) {
  const socket = connect({ host: "127.0.0.1", port }, () => {
    opened += 1;
    socket.write(bytes);
  });
  socket.on("error", () => {}); // refused or reset; `close` follows
  socket.on("close", () => {
    if (isOver) return;
    const timer = setTimeout(() => {
      timers.delete(timer);
      keepOpen(bytes, pauseMs);
    }, pauseMs);
    timers.add(timer);
  });
  socket.resume();
}

for (let i = 0; i < half; i++) {
  keepOpen(HELLO, 100);
  if (i % PER_STEP === 0) await wait(STEP_MS);
}
for (let i = 0; i < plain; i++) keepOpen(PLAIN, 1000);
console.log("ready");
await wait(seconds * 1000);
isOver = true;
for (const timer of timers) clearTimeout(timer);
console.log(`opened ${opened}`);
process.exit(0);
