// Decides the roles of a standalone server. It has one from its start to its end, unless an operator
// restores a snapshot: that ends the role, replaces the tree, and begins a new role.

import { ExitCode, Fault } from "../../base/errors.ts";
import { maxOf, type Zxid } from "../../base/ids.ts";
import type { Done } from "../../ports.ts";
import type { Tree } from "../tree/tree.ts";
import { CurrentRole, type Succession } from "./current_role.ts";
import type { RoleContext } from "./roles/role.ts";
import { StandaloneRole } from "./roles/standalone.ts";

export class LoneServer implements Succession {
  readonly current: CurrentRole;
  readonly #context: RoleContext;
  /** The restore that waits for the end of the role. */
  #asked: { readonly tree: Tree; readonly zxid: Zxid; readonly done: Done } | null = null;

  constructor(context: RoleContext) {
    this.#context = context;
    this.current = new CurrentRole(context, this);
  }

  /**
   * Replaces the database by `tree`, which was taken at `zxid` and belongs to this server from now
   * on. `done` is called when the new database is on disk.
   */
  restore(tree: Tree, zxid: Zxid, done: Done): void {
    const { role } = this.current;
    if (role === null) {
      return done(new Fault("PROTOCOL", "this server does not serve at the moment"));
    }
    this.#asked = { tree, zxid, done };
    role.stop("another database was restored");
  }

  next(): void {
    const context = this.#context;
    if (this.#asked === null) return this.current.begin(new StandaloneRole(context, false));
    const { tree, zxid, done } = this.#asked;
    this.#asked = null;
    // No zxid is used twice.
    context.replica.restore(tree, maxOf(zxid, context.replica.newestZxid), (fault) => {
      if (fault !== null) context.fatal(fault, ExitCode.disk);
      else if (!context.isStopped) this.current.begin(new StandaloneRole(context, true));
      done(fault);
    });
  }

  ended(): void {}
}
