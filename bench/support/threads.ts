// What the threads of some processes do in a span of time. Only Linux tells that; elsewhere it is 0.

import { readdirSync, readFileSync } from "node:fs";

export interface ThreadWork {
  /** Processor time of Java's compilers, and of all threads. */
  compilerSeconds: number;
  seconds: number;
  /** How often a thread has gone to sleep. */
  wakeUps: number;
}

/** Threads may end at any moment. */
function orNone<T>(read: () => T[]): T[] {
  try {
    return read();
  } catch {
    return [];
  }
}

function threadsOf(pids: readonly number[]): Map<string, ThreadWork> {
  const dirs = pids.flatMap((pid) =>
    orNone(() => readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`))
  );
  return new Map(dirs.flatMap((dir) =>
    orNone(() => {
      const status = readFileSync(`${dir}/status`, "utf8");
      const seconds = parseInt(readFileSync(`${dir}/schedstat`, "utf8")) / 1e9;
      const wakeUps = Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1]);
      const compilerSeconds = /^Name:\s*C\d Compiler/.test(status) ? seconds : 0;
      return [[dir, { compilerSeconds, seconds, wakeUps }] as const];
    })
  ));
}

/** The returned function tells the work since this call. */
export function watchThreads(pids: readonly number[]): () => ThreadWork {
  const before = threadsOf(pids);
  return () => {
    const work = { compilerSeconds: 0, seconds: 0, wakeUps: 0 };
    for (const [dir, now] of threadsOf(pids)) {
      for (const key of ["compilerSeconds", "seconds", "wakeUps"] as const) {
        work[key] += now[key] - (before.get(dir)?.[key] ?? 0);
      }
    }
    return work;
  };
}

/** Java is warm when its compilers have less than a thirtieth of its processor time. */
export const isCompiling = ({ compilerSeconds, seconds }: ThreadWork): boolean =>
  compilerSeconds > seconds / 30;
