// An OCSP responder on loopback. `openssl ocsp` makes and signs its answers.

import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { hexOf } from "../../../lib/server/tls/certificate.ts";
import type { Issued } from "./certificates.ts";
import { pemStore, pemTrust } from "./key_stores.ts";

/** What the responder answers from now on. */
export interface OcspState {
  readonly signer: Issued;
  /** It does not know any other certificate. */
  readonly good: readonly Issued[];
  readonly revoked: readonly Issued[];
  /** Answers nothing and keeps the connection open. */
  readonly isSilent: boolean;
  readonly hangsUp?: boolean;
}

export class OcspResponder {
  state: OcspState;
  /** How many questions have come. */
  asked = 0;
  readonly #authority: Issued;
  readonly #dir = mkdtempSync(join(tmpdir(), "zkpeer-ocsp-"));
  readonly #server = createServer((request, response) => {
    this.asked += 1;
    if (this.state.isSilent) return;
    if (this.state.hangsUp) return void request.socket.destroy();
    this.#answer(request).then((bytes) => response.end(bytes), (error) => {
      response.statusCode = 500;
      response.end(String(error));
    });
  });

  private constructor(authority: Issued) {
    this.#authority = authority;
    this.state = { signer: authority, good: [], revoked: [], isSilent: false };
  }

  static async open(authority: Issued): Promise<OcspResponder> {
    const made = new OcspResponder(authority);
    await new Promise<void>((done) => made.#server.listen(0, "127.0.0.1", done));
    return made;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/ocsp`;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
    rmSync(this.#dir, { recursive: true, force: true });
  }

  async #answer(request: IncomingMessage): Promise<Uint8Array> {
    const { signer, good, revoked } = this.state;
    const number = this.asked; // servers ask at the same time
    const file = (name: string): string => join(this.#dir, `${number}-${name}`);
    const chunks: Uint8Array[] = [];
    for await (const chunk of request) chunks.push(chunk);
    const inPath = decodeURIComponent(request.url?.replace("/ocsp/", "") ?? "");
    const question = request.method === "GET" ? Buffer.from(inPath, "base64") : chunks[0];
    writeFileSync(file("question"), question);
    const line = (kind: string, { serial }: Issued): string =>
      `${kind}\t${hexOf(serial).toUpperCase()}\tunknown\t/CN=any\n`;
    const lines = [
      ...good.map((one) => line("V\t491231235959Z\t", one)),
      ...revoked.map((one) => line("R\t491231235959Z\t240101000000Z", one)),
    ];
    writeFileSync(file("index"), lines.join(""));
    const store = pemStore(file("signer"), signer);
    await promisify(execFile)("openssl", [
      ...["ocsp", "-ndays", "1", "-index", file("index")],
      ...["-CA", pemTrust(file("ca"), this.#authority), "-rsigner", store, "-rkey", store],
      ...["-reqin", file("question"), "-respout", file("answer")],
    ]);
    return readFileSync(file("answer"));
  }
}
