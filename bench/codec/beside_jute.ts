// Times `encode` and `decode` of the public codecs, in turn with Apache's Jute in a Java process.

import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { prepare } from "../../tests/support/servers/java.ts";
import { median } from "../support/table.ts";
import { JAVA } from "../support/tuned_java.ts";
import { type Sample, SAMPLES } from "./messages.ts";

const ROUND_MS = 5;
/** Each round has all messages, so that both compilers see a mix, as in a real program. */
const ROUNDS = { warm: 40, timed: 40 };
const PROGRAM = fileURLToPath(new URL("JuteTimes.java", import.meta.url));

/** Results are stored here, so that the compiler cannot remove the calls. */
const sink: unknown[] = [];

function nanoseconds(call: () => unknown): number {
  const begun = performance.now();
  let count = 0;
  for (; performance.now() - begun < ROUND_MS; count += 32) {
    for (let i = 0; i < 32; i++) sink[0] = call();
  }
  return (performance.now() - begun) * 1e6 / count;
}

function trialsOf({ parts, message, codec, from, asked }: Sample) {
  const bytes = codec.encode(message);
  const decode = (): unknown => {
    if (asked !== undefined) codec.encode(asked);
    const [decoded] = codec.decode(bytes, from);
    return decoded;
  };
  return Object.entries({ encode: () => codec.encode(message), decode }).map(([way, call]) => ({
    call,
    line: `${way} ${parts} ${Buffer.from(bytes).toString("hex")}\n`,
    ours: [] as number[],
    theirs: [] as number[],
  }));
}

export async function besideJute(): Promise<string> {
  const { classpath } = await prepare(JAVA);
  const java = spawn("java", [
    "-XX:+UseParallelGC",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
    "-cp",
    classpath,
    PROGRAM,
  ], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const answers = createInterface({ input: java.stdout })[Symbol.asyncIterator]();
  const trials = SAMPLES.map(trialsOf);
  // The garbage of a trial is collected in the next one, and decoding leaves far more of it.
  const inTurn = [0, 1].flatMap((way) => trials.map((pair) => pair[way]));
  for (let round = -ROUNDS.warm; round < ROUNDS.timed; round++) {
    for (const { call, line, ours, theirs } of inTurn) {
      java.stdin.write(line);
      const { done, value } = await answers.next();
      if (done) throw new Error("Java has ended early");
      const own = nanoseconds(call);
      if (round >= 0) ours.push(own), theirs.push(Number(value));
    }
  }
  java.stdin.end();
  const figures = trials.map((pair) => pair.map(({ ours, theirs }) => [ours, theirs].map(median)));
  const meanOf = (way: number): number =>
    Math.exp(
      figures.reduce((sum, pair) => sum + Math.log(pair[way][0] / pair[way][1]), 0) /
        figures.length,
    );
  const rows = [
    ["ns per message", "encode", "Jute", "ratio", "decode", "Jute", "ratio"],
    ...figures.map((pair, at) => [
      SAMPLES[at].name,
      ...pair.flatMap((
        [ours, theirs],
      ) => [ours.toFixed(0), theirs.toFixed(0), (ours / theirs).toFixed(2)]),
    ]),
    ["geometric mean", ...[0, 1].flatMap((way) => ["", "", meanOf(way).toFixed(2)])],
  ];
  return rows.map(([name, ...cells]) =>
    name.padEnd(24) + cells.map((cell) => cell.padStart(9)).join("")
  ).join("\n");
}
