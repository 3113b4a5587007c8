// Runs cases against a server that the kit starts. The cases run one after another, since a server
// has one role at a time. After a failure the next case gets a new server without data. A
// case that times out or is disturbed gets a second try there.

import { isFault } from "../../../base/errors.ts";
import { jsonOf } from "../../capture/output/fields.ts";
import { isJsonObject, type Json } from "../../../codec/bytes/json.ts";
import { OpCode } from "../../../codec/txn/opcodes.ts";
import { deservesRetry, Retries } from "../again.ts";
import type { Shown } from "../message.ts";
import type { Outcome } from "../outcome.ts";
import { isSince } from "../release.ts";
import { hasTimedOut, reason } from "../wrong.ts";
import type { PeerCase } from "./case.ts";
import { Stage, type StageParts } from "./stage.ts";
import { Failure, NoStart, Unfit } from "./wrong.ts";

export interface PeerRunOptions extends StageParts {
  /** The release of Java to compare with; null: the one that the server reports, else the newest. */
  readonly release: string | null;
  readonly ended?: (outcome: Outcome, release: string) => void;
  /** True: no further case is started. */
  readonly isStopped?: () => boolean;
}

export interface PeerResult {
  readonly outcomes: readonly Outcome[];
  readonly release: string;
}

type Played = Omit<Outcome, "case" | "ms">;

/** A server that does not start so often will not start for the other cases either. */
const FAILED_STARTS_MAX = 2;

/** Rejects with a Fault when the places of the other members cannot be taken. */
export async function runPeerCases(
  cases: readonly PeerCase[],
  options: PeerRunOptions,
): Promise<PeerResult> {
  const stage = new Stage(options);
  const outcomes: Outcome[] = [];
  const retries = new Retries();
  const failedStarts: Played[] = [];
  const play = async (one: PeerCase): Promise<Played> => {
    if (failedStarts.length >= FAILED_STARTS_MAX) return failedStarts[0];
    stage.log.clear();
    try {
      await one.play(stage);
      await stage.tidy();
      return { end: "passed", wrong: [], said: [] };
    } catch (error) {
      const failed = await failure(stage, error);
      if (failed.end === "gone") failedStarts.push(failed);
      return failed;
    }
  };
  try {
    await stage.open();
    stage.release = options.release ?? await reported(stage) ?? stage.release;
    const { release } = stage;
    for (const one of cases) {
      if (options.isStopped?.() === true) break;
      const run = async (): Promise<Outcome> => {
        const clock = options.ports.newClock();
        const began = clock.now().mono;
        const result = isSince(release, one.since ?? "3.0")
          ? await play(one)
          : { end: "does not apply" as const, wrong: [], said: [] };
        return { case: one, ...result, ms: clock.now().mono - began };
      };
      const first = await run();
      const isDoubtful = deservesRetry(first) || isDisturbed(first);
      outcomes.push(isDoubtful ? await retries.of(first, run) : first);
      options.ended?.(outcomes[outcomes.length - 1], release);
    }
    return { outcomes, release };
  } finally {
    await stage.close();
  }
}

/** A session of an earlier case has expired, so a write came that this case did not expect. */
const isDisturbed = ({ end, said }: Outcome): boolean =>
  end === "failed" &&
  said.some(({ message }) => message !== null && closesSession(message));

function closesSession(message: Shown): boolean {
  const fieldOf = (json: Json, name: string): Json => isJsonObject(json) ? json[name] : null;
  return ["data", "header", "type"].reduce(fieldOf, jsonOf(message)) ===
    OpCode.closeSession;
}

/** What a server reports that can lead. What is wrong with another one is for the cases to say. */
async function reported(stage: Stage): Promise<string | null> {
  try {
    return await stage.reported();
  } catch (error) {
    await failure(stage, error);
    return null;
  }
}

/** Ends the server. Throws what is not about it. */
async function failure(stage: Stage, error: unknown): Promise<Played> {
  if (error instanceof Unfit) {
    await stage.stop();
    return { end: "does not apply", wrong: [reason(error.message)], said: [] };
  }
  if (!(error instanceof Failure) && !isFault(error)) throw error;
  const { ended } = stage;
  const end = ended === null || error instanceof NoStart ? [] : [reason(`the server ${ended}`)];
  const said = stage.log.entries;
  const { inVainMs } = stage.bell;
  const wrong = [error instanceof Failure ? error.wrong : reason(error.message), ...end];
  if (inVainMs >= stage.patienceMs && !hasTimedOut(wrong)) {
    wrong.push({ kind: "unchanged", ms: inVainMs });
  }
  await stage.stop();
  if (error instanceof NoStart && error.isFresh) {
    return { end: "gone", wrong, said };
  }
  return { end: "failed", wrong, said, ...(ended === null ? {} : { hasCrashed: true }) };
}
