// A client's link as the server sees it. This is a class, because V8 stores an object literal that has
// a getter as a hash table, in which each reply would have to look three times.

import { type AuthOptions, x509Ids } from "../../auth/mod.ts";
import { javaHost } from "../../../base/address.ts";
import type { Link } from "../../../ports.ts";
import type { ClientConn } from "../../requests/request.ts";

export class LinkClient implements ClientConn {
  readonly #link: Link;
  readonly releasesBytes: boolean;
  readonly isEncrypted: boolean;
  readonly host: string;
  readonly port: number;
  readonly secure: boolean;
  readonly ids: ClientConn["ids"];
  readonly #aborted: () => void;

  /** A link that we destroy does not report its end, so `aborted` has to. */
  constructor(link: Link, secure: boolean, auth: AuthOptions, aborted: () => void) {
    this.#link = link;
    this.releasesBytes = link.releasesBytes === true;
    this.isEncrypted = link.isEncrypted === true;
    this.host = javaHost(link.remote.host);
    this.port = link.remote.port;
    this.secure = secure;
    this.ids = link.certificateName === undefined ? [] : x509Ids(link.certificateName, auth);
    this.#aborted = aborted;
  }

  get queued(): number {
    return this.#link.queued;
  }

  send(bytes: Uint8Array, hasMore?: boolean): boolean {
    return this.#link.write(bytes, hasMore);
  }

  hold(on: boolean): void {
    this.#link.hold(on);
  }

  close(): void {
    this.#link.end();
  }

  abort(): void {
    this.#link.abort?.();
    this.#link.destroy();
    this.#aborted();
  }
}
