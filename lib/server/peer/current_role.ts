// Holds the current role of this server, and asks for the next one when it has ended.
//
//   next() --> begin(role) ... ended() --> next()

import { assert } from "../../base/assert.ts";
import type { Role, RoleContext } from "./roles/role.ts";

/** Decides which role comes next. */
export interface Succession {
  /** Begins the next role, at once or when it has been decided. */
  next(): void;
  /** A role is over. {@link next} follows, unless the process ends. */
  ended(role: Role, why: string): void;
}

export class CurrentRole {
  readonly #context: RoleContext;
  readonly #succession: Succession;
  #role: Role | null = null;

  constructor(context: RoleContext, succession: Succession) {
    this.#context = context;
    this.#succession = succession;
  }

  /** Null between two roles. */
  get role(): Role | null {
    return this.#role;
  }

  begin(role: Role): void {
    assert(this.#role === null, "a role begins when the one before it is over");
    this.#role = role;
    role.start();
    this.#context.busy();
  }

  ended(why: string): void {
    if (this.#role === null) return;
    this.#succession.ended(this.#role, why);
    this.#role = null;
    if (!this.#context.isStopped) this.#succession.next();
  }

  /** The process is ending. */
  stop(): void {
    this.#role?.stop("this server is shutting down");
    this.#role = null;
  }
}
