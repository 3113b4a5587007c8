// Stops a simulated member as `zkpeer serve` does, and collects its warnings.

export const IN_DOUBT = "stopping with writes in doubt: they may still be executed";
/** `zkpeer serve` lives this long after the stop, unless its clients close. */
export const LINGER_MS = 1000;

/** Resolves to the time that the stop took, and its warnings. The process has ended by then. */
export async function stop(sim, node) {
  const warnings = {};
  sim.cluster.observer.noted = (by, { text, detail: { waitedMs: _, ...detail } }) => {
    if (by === node && text.startsWith("stopping with")) warnings[text] = detail;
  };
  const began = sim.world.now;
  let tookMs = null;
  node.proc.run(() => node.peer.stop(() => tookMs = sim.world.now - began));
  await sim.until(() => tookMs !== null);
  await sim.sleep(LINGER_MS);
  node.crash();
  return { tookMs, warnings };
}

export const follower = (sim) => sim.others[0];
