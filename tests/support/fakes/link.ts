// A link without a socket. It records what was written to it and how it ended.

import { Buffer } from "node:buffer";
import type { Link, LinkHandler } from "../../../lib/ports.ts";

export class FakeLink implements Link {
  readonly releasesBytes = false;
  readonly remote = { host: "10.0.0.1", port: 40_000 };
  readonly local = { host: "10.0.0.2", port: 2181 };
  readonly queued = 0;
  handler: LinkHandler | null = null;
  written = "";
  state = "open";

  attach(handler: LinkHandler): void {
    this.handler = handler;
  }
  write(bytes: Uint8Array): boolean {
    this.written += Buffer.from(bytes).toString();
    return true;
  }
  hold(): void {}
  end(): void {
    this.state = "ended";
  }
  destroy(): void {
    this.state = "destroyed";
  }
  /** The other side sends a text. */
  says(text: string): void {
    this.handler?.bytes(new Uint8Array(Buffer.from(text)));
  }
}
