// Formats the notes of a simulated server as `zkpeer serve` does.

import { Log } from "../../lib/cli/frame/log.ts";
import { parseLevels } from "../../lib/server/config/log_levels.ts";
import { fakeIo } from "../support/fakes/io.ts";

export function textLog(sid) {
  const io = fakeIo();
  const options = { levels: parseLevels("info"), format: "text", myid: `${sid}`, now: () => 0 };
  const log = new Log(io, options);
  return {
    add: ({ level, area, text, detail }) => log.note(level, area, text, detail),
    text: () => io.err(),
  };
}
