// Long work as a generator that yields now and then, so that its caller can do other work or stop.

export type Steps<T> = Generator<unknown, T, void>;

/** Runs all steps without a pause. */
export function atOnce<T>(steps: Steps<T>, between?: () => void): T {
  for (let step = steps.next();; step = steps.next()) {
    if (step.done === true) return step.value;
    between?.();
  }
}
