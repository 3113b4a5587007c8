// Drives TlsProbe.java: one JVM that plays the other side of many TLS links, one at a time.

import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { issue, type Issued } from "./certificates.ts";
import { ASCII_PASSWORD } from "./key_stores.ts";

export const PROTOCOLS = ["TLSv1.2", "TLSv1.3"];

export interface Shown {
  readonly protocol: string;
  readonly chain: readonly Uint8Array[];
  /** Its key signs the handshake. */
  readonly signer: Issued;
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64");
const keyWord = ({ key }: Issued): string => base64(key.export({ type: "pkcs8", format: "der" }));

function wordsOf({ protocol, chain, signer }: Shown): string[] {
  return [protocol, base64(issue({ keyOf: signer }).der), keyWord(signer), ...chain.map(base64)];
}

export class TlsProbe {
  readonly #jvm = spawn("java", [
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    ...["x509", "util"].map((name) => `--add-exports=java.base/sun.security.${name}=ALL-UNNAMED`),
    // A Java server opens its stores for each connection.
    ...["keyPbe", "certPbe", "mac"].map((part) => `-Dkeystore.pkcs12.${part}IterationCount=10`),
    fileURLToPath(new URL("TlsProbe.java", import.meta.url)),
  ], { stdio: ["pipe", "pipe", "inherit"] });
  readonly #closed = once(this.#jvm, "close");
  readonly #lines = createInterface({ input: this.#jvm.stdout })[Symbol.asyncIterator]();

  /** Whether a port answers `request`, with the names in its chain and the authorities that it asks for. */
  async dial(port: number, shown: Shown, request: Uint8Array = Buffer.from("srvr")) {
    const line = await this.#ask("dial", String(port), base64(request), ...wordsOf(shown));
    const [speaks, chain, authorities] = line.split("\t");
    return { isAccepted: speaks === "true", chain, authorities };
  }

  /** Whether the side that `dial` starts sends something after the handshake. */
  async listen(shown: Shown, dial: (port: number) => Promise<unknown>): Promise<boolean> {
    await dial(Number(await this.#ask("listen", ...wordsOf(shown))));
    return (await this.#line()).startsWith("true");
  }

  /** Writes a store with the JDK. The suffix of `path` is `.jks` or `.p12`. */
  async store(path: string, keys: readonly Issued[], trusted: readonly Issued[]): Promise<string> {
    const entries = [
      ...trusted.map(({ der }) => base64(der)),
      ...keys.map((one) => `${base64(one.der)},${keyWord(one)}`),
    ];
    const type = path.endsWith(".jks") ? "JKS" : "PKCS12";
    writeFileSync(
      path,
      Buffer.from(await this.#ask("store", type, ASCII_PASSWORD, ...entries), "base64"),
    );
    return path;
  }

  async close(): Promise<void> {
    this.#jvm.stdin.end();
    await this.#closed;
  }

  #ask(...words: readonly string[]): Promise<string> {
    this.#jvm.stdin.write(`${words.join(" ")}\n`);
    return this.#line();
  }

  async #line(): Promise<string> {
    const { value, done } = await this.#lines.next();
    if (done) throw new Error("TlsProbe.java has ended; its error is above");
    return value;
  }
}
