// Secrets in captures are hidden in whole and in cut messages, and nothing else changes.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { spansOf } from "../../../lib/tools/capture/output/fields.ts";
import { FORMATS } from "../../../lib/tools/capture/output/formats.ts";
import { hideSecrets } from "../../../lib/tools/capture/output/secrets.ts";
import { loginOf } from "../../../lib/tools/capture/protocols/client_messages.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { captureBytes } from "../../support/captures/recorded.ts";
import { runHere } from "../../support/fakes/io.ts";
import { b32, Conversation, pcapFile, put } from "../../capture/capture_build.ts";
import { decodeAll } from "../../capture/capture_damage.ts";

/** No other byte of these messages is a tilde. */
const SECRET = "~".repeat(16);
const sized = (...parts) => put(b32(put(...parts).length), ...parts);
const text = (value: string) => sized(Buffer.from(value));
const long = (value: number) => put(b32(0), b32(value));
const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
const acl = (scheme: string) => put(b32(1), b32(31), text(scheme), text(`ann:${SECRET}`));

const connect = sized(b32(0), long(1), b32(9000), long(7), text(SECRET), [0]);
const client = new Conversation(["10.0.0.1", 9], ["10.0.0.2", 2181]).open()
  .send(0, connect)
  .send(1, sized(b32(0), b32(9000), long(7), text(SECRET), [0]))
  .send(0, sized(b32(-4), b32(OpCode.auth), b32(0), text("digest"), text(SECRET)))
  .send(0, sized(b32(1), b32(OpCode.sasl), text(SECRET)))
  .send(1, sized(b32(1), long(0), b32(0), text(SECRET)))
  .send(0, sized(b32(2), b32(OpCode.setACL), text("/a"), acl("digest"), b32(-1)))
  .send(0, sized(b32(3), b32(OpCode.setACL), text("/a"), acl("auth"), b32(-1)))
  .send(0, connect);
const web = new Conversation(["10.0.0.1", 8], ["10.0.0.2", 8080]).open()
  .send(0, put(Buffer.from(`GET / HTTP/1.1\r\nAUTHORIZATION: ${SECRET}\r\nHost: zk\r\n\r\n`)));
const CAPTURE = pcapFile([...client.frames, ...web.frames]);

describe("secrets of a capture", () => {
  const { messages } = decodeAll(CAPTURE);

  it("become stars, and all other bytes stay", () => {
    assert.equal(messages.length, 9);
    for (const message of messages) {
      const hidden = latin1(hideSecrets(message).bytes);
      assert.ok(latin1(message.bytes).includes(SECRET));
      assert.equal(hidden, latin1(message.bytes).replaceAll("~", "*"));
    }
  });

  it("are hidden wherever a message is cut", () => {
    for (const message of messages) {
      for (let end = 0; end < message.size; end++) {
        const cut = { ...message, bytes: message.bytes.slice(0, end), lost: message.size - end };
        assert.doesNotMatch(latin1(hideSecrets(cut).bytes), /~/, `${message.name} at ${end}`);
      }
    }
  });

  it("include a credential without a colon, which a server takes for the user's name", () => {
    const id = `${SECRET}:${createHash("sha1").update(SECRET).digest("base64")}`;
    const reply = sized(b32(1), long(1), b32(0), b32(1), b32(31), text("digest"), text(id));
    const { frames } = new Conversation(["10.0.0.1", 7], ["10.0.0.2", 2181]).open()
      .send(0, connect).send(1, sized(b32(0), b32(9000), long(7), text(SECRET), [0]))
      .send(0, sized(b32(1), b32(OpCode.getACL), text("/a"))).send(1, reply);
    const last = decodeAll(pcapFile(frames)).messages.at(-1);
    assert.ok(latin1(last.bytes).includes(SECRET));
    assert.ok(!latin1(hideSecrets(last).bytes).includes("~"));
  });

  it("include an id without a colon, but not what follows data with the name of a scheme", () => {
    const bare = put(b32(1), b32(31), text("digest"), text(SECRET));
    const open = put(b32(1), b32(31), text("world"), text("anyone"));
    const { frames } = new Conversation(["10.0.0.1", 7], ["10.0.0.2", 2181]).open()
      .send(0, connect).send(1, sized(b32(0), b32(9000), long(7), text(SECRET), [0]))
      .send(0, sized(b32(1), b32(OpCode.setACL), text("/a"), bare, b32(-1)))
      .send(0, sized(b32(2), b32(OpCode.create), text("/a"), text("auth"), open, b32(0)))
      .send(0, sized(b32(3), b32(OpCode.getChildren), text("/a"), [0]))
      .send(1, sized(b32(3), long(1), b32(0), b32(2), text("auth"), text("other")));
    for (const message of decodeAll(pcapFile(frames)).messages) {
      assert.equal(latin1(hideSecrets(message).bytes), latin1(message.bytes).replaceAll("~", "*"));
    }
  });

  it("include an id whose scheme was typed in capitals", () => {
    for (const scheme of ["Digest", "AUTH"]) {
      const request = sized(b32(2), b32(OpCode.setACL), text("/a"), acl(scheme), b32(-1));
      const { frames } = new Conversation(["10.0.0.1", 9], ["10.0.0.2", 2181]).open()
        .send(0, connect).send(0, request);
      const { bytes } = hideSecrets(decodeAll(pcapFile(frames)).messages.at(-1));
      assert.match(Buffer.from(bytes).toString(), /:\*+/);
    }
  });

  it("include the SASL tokens of members", () => {
    const bytes = put(long(1), b32(1), text(SECRET));
    const hidden = hideSecrets({ ...messages[0], layout: { of: "auth" }, bytes });
    assert.equal(latin1(hidden.bytes), latin1(bytes).replaceAll("~", "*"));
  });

  it("are the only fields that change in the traffic of a Java ensemble", () => {
    const changed = new Set();
    for (const message of decodeAll(captureBytes("3.9.5")).messages) {
      const { bytes } = hideSecrets(message);
      assert.doesNotMatch(latin1(bytes), /:[\w+/]{27}=/);
      if (bytes === message.bytes) continue;
      for (const { start, end, path } of spansOf(message)) {
        if (latin1(bytes.slice(start, end)) === latin1(message.bytes.slice(start, end))) continue;
        changed.add(path.split(".").at(-1));
      }
    }
    assert.deepEqual([...changed].sort(), ["auth", "id", "passwd", "token"]);
  });
});

describe("decode", () => {
  const folder = mkdtempSync(join(tmpdir(), "zkpeer-secrets-"));
  after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "logins.pcap");
  writeFileSync(file, CAPTURE);
  /** Tildes as text, in hexadecimal and in base64. */
  const LEAK = /~~~|7e ?7e ?7e|fn5\+/;
  const STYLES = ["-v", "-x", "--json", ...[...FORMATS.keys()].map((name) => `-v -x -f ${name}`)];
  for (const style of STYLES) {
    it(`${style} shows secrets only with --show-secrets`, async () => {
      const hidden = await runHere(["decode", ...style.split(" "), file]);
      const { code, out, err } = hidden;
      const isWhole = out.includes(style.includes("summary-json") ? "10.0.0.1" : "setACL");
      assert.deepEqual([code, isWhole, LEAK.test(out + err)], [0, true, false]);
      const shown = await runHere(["decode", ...style.split(" "), "--show-secrets", file]);
      // A summary has no messages.
      assert.deepEqual([shown.code, LEAK.test(shown.out)], [0, !style.includes("summary")]);
    });
  }

  it("hides secrets with --hide-secrets too, and refuses to both show and hide them", async () => {
    const hidden = await runHere(["decode", "-f", "jsonl", "--hide-secrets", file]);
    assert.deepEqual([hidden.code, LEAK.test(hidden.out)], [0, false]);
    const { code, err } = await runHere(["decode", "--show-secrets", "--hide-secrets", file]);
    assert.equal(code, 2);
    assert.match(err, /--hide-secrets.*--show-secrets/);
  });

  it("prints no hash of the traffic of a Java ensemble, in any format", async () => {
    writeFileSync(join(folder, "java.pcap"), captureBytes("3.9.5"));
    const outOf = async (...args) =>
      (await runHere(["decode", "-v", ...args, join(folder, "java.pcap")])).out;
    const HASH = /:[\w+/]{27}=/;
    assert.match(await outOf("--json", "--show-secrets"), HASH);
    for (const name of FORMATS.keys()) assert.ok(!HASH.test(await outOf("-f", name)), name);
  });
});

it("the summary takes only the user's name from a login", () => {
  const sized = (text) => [0, 0, 0, text.length, ...Buffer.from(text)];
  const login = (op, ...body) => loginOf(op, Uint8Array.from(body), 0, body.length);
  const auth = (scheme, text) => login(OpCode.auth, 0, 0, 0, 0, ...sized(scheme), ...sized(text));
  assert.equal(auth("digest", "billing:pass:word"), "billing");
  assert.deepEqual([auth("digest", "password"), auth("token", "a:b")], [null, null]);
  assert.equal(login(OpCode.sasl, ...sized('charset=utf-8,username="bob",nonce="x"')), "bob");
});
