// Work on files, written once as a generator of the system's calls, and the two ways to run it: at
// once, or without making the event loop wait.

import { callsNow } from "./calls_now.ts";
import type { Calls, FileCalls } from "./file_calls.ts";
import { keepHandles, withHandleLater, withSpare } from "./handles.ts";
import { FILE_MODE } from "./modes.ts";

type Step = readonly [name: keyof Calls, args: Parameters<Calls[keyof Calls]>];

export type FileSteps<T> = Generator<Step, T, unknown>;

/** One call. It throws the error of the system. */
export function* call<Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
): FileSteps<ReturnType<Calls[Name]>> {
  return (yield [name, args]) as ReturnType<Calls[Name]>;
}

export function* withFile<T>(
  path: string,
  flags: string,
  use: (handle: number) => FileSteps<T>,
): FileSteps<T> {
  const handle = yield* call("open", path, flags, FILE_MODE);
  try {
    return yield* use(handle);
  } finally {
    yield* call("close", handle);
  }
}

export function runNow<T>(steps: FileSteps<T>, calls: Calls = callsNow): T {
  let step = steps.next();
  while (step.done !== true) {
    const [name, args] = step.value;
    let result: unknown;
    try {
      result = withSpare(() => Reflect.apply(calls[name], calls, args));
    } catch (error) {
      step = steps.throw(error);
      continue;
    }
    if (name === "close") keepHandles();
    step = steps.next(result);
  }
  return step.value;
}

export async function runLater<T>(steps: FileSteps<T>, calls: FileCalls): Promise<T> {
  let step = steps.next();
  while (step.done !== true) {
    const [name, args] = step.value;
    step = await new Promise((resolve, reject) =>
      withHandleLater(calls, name, args, (error, result) => {
        if (error === null) resolve(result);
        else reject(error);
      })
    ).then((result) => steps.next(result), (error) => steps.throw(error));
  }
  return step.value;
}

/** As {@link runLater}. `ended` gets the result or the error, and its own errors stay uncaught. */
export function runThen<T>(
  steps: FileSteps<T>,
  calls: FileCalls,
  ended: (outcome: unknown) => void,
): void {
  const tell = (outcome: unknown): void => queueMicrotask(() => ended(outcome));
  runLater(steps, calls).then(tell, tell);
}
