// Collects the effects of one step of a machine. Most steps have none or a few, and an array that
// grows by push() would allocate room for 17 each time.

const NONE: readonly never[] = [];

export class EffectList<Effect> {
  #list: Effect[] | null = null;

  protected get last(): Effect | undefined {
    const list = this.#list;
    return list === null ? undefined : list[list.length - 1];
  }

  push(effect: Effect): void {
    const list = this.#list;
    if (list === null) this.#list = [effect];
    else if (list.length === 1) this.#list = [list[0], effect];
    else if (list.length === 2) this.#list = [list[0], list[1], effect];
    else list.push(effect);
  }

  /** The effects since the last call. */
  take(): readonly Effect[] {
    const list = this.#list ?? NONE;
    this.#list = null;
    return list;
  }
}
