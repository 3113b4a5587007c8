// Drives one page of a headless Chromium through its DevTools protocol, over a pipe.

import { Buffer } from "node:buffer";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { eventually, within } from "../until.ts";

export const CHROMIUM = ["chromium", "chromium-browser", "google-chrome"].find((name) =>
  spawnSync(name, ["--version"]).status === 0
);

const FLAGS = [
  "--headless",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-proxy-server",
  "--remote-debugging-pipe",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
];

export async function openBrowser(url: string) {
  const profile = mkdtempSync(join(tmpdir(), "zkpeer-browser-"));
  // Chromium reads descriptor 3 and writes 4. It ends when they close.
  const args = [
    "-c",
    'exec "$@" 3<&0 4>&1 >&2',
    "sh",
    CHROMIUM,
    ...FLAGS,
    `--user-data-dir=${profile}`,
    "about:blank",
  ];
  const child = spawn("sh", args, { stdio: ["pipe", "pipe", "ignore"] });
  const waiting = [];
  const events = [];
  const session = {};
  let rest = "";
  child.stdout.setEncoding("utf8").on("data", (text) => {
    const parts = (rest + text).split("\0");
    rest = parts.pop();
    for (const message of parts.map((part) => JSON.parse(part))) {
      if ("id" in message) waiting[message.id - 1](message);
      else events.push(message);
    }
  });
  const send = async (method: string, params = {}) => {
    const answer = new Promise((done) =>
      child.stdin.write(
        `${JSON.stringify({ id: waiting.push(done), method, params, ...session })}\0`,
      )
    );
    const { result, error = result.exceptionDetails } = await within(answer, 120_000, () => method);
    if (error !== undefined) throw new Error(`${method}: ${JSON.stringify(error)}`);
    return result;
  };
  const { targetId } = await send("Target.createTarget", { url: "about:blank" });
  Object.assign(session, await send("Target.attachToTarget", { targetId, flatten: true }));
  for (const domain of ["Page", "Runtime", "Network"]) await send(`${domain}.enable`);
  await send("Page.navigate", { url });

  const run = async (expression: string) =>
    (await send("Runtime.evaluate", { expression, returnByValue: true })).result.value;
  const element = (selector: string) => `document.querySelector(${JSON.stringify(selector)})`;
  const type = async (selector: string, text: string) => {
    await run(`${element(selector)}.focus(); document.activeElement.select?.()`);
    if (text !== "") await send("Input.insertText", { text });
  };
  return {
    run,
    send,
    type,
    events: (method: string) =>
      events.filter((event) => event.method === method).map(({ params }) => params),
    press: (key: string) => send("Input.dispatchKeyEvent", { type: "keyDown", key }),
    /** Focuses an element, types the text, and presses Enter. */
    async enter(selector: string, text = "") {
      await type(selector, text);
      await send("Input.dispatchKeyEvent", {
        type: "keyDown",
        key: "Enter",
        windowsVirtualKeyCode: 13,
        text: "\r",
      });
    },
    /** Waits until an element contains this text. */
    async shows(selector: string, text: string) {
      let last;
      const has = async () =>
        (last = await run(`${element(selector)}?.textContent`))?.includes(text);
      await eventually(has, () => `${selector} shows ${text}, not ${last}`);
    },
    async emulate(width: number, height: number, theme: string) {
      await send("Emulation.setDeviceMetricsOverride", {
        width,
        height,
        deviceScaleFactor: 1,
        mobile: false,
      });
      await send("Emulation.setEmulatedMedia", {
        features: [{ name: "prefers-color-scheme", value: theme }],
      });
    },
    picture: async () => Buffer.from((await send("Page.captureScreenshot")).data, "base64"),
    async close() {
      child.stdin.end();
      await once(child, "close");
      rmSync(profile, { recursive: true, maxRetries: 5 });
    },
  };
}
