// Compares a configuration with the variables of the official image. Only the image's entry point
// uses them, so containers that skip it would each become a separate database.

import { ExitCode } from "../../base/errors.ts";
import type { Complaint, Config } from "../../config/config.ts";
import type { CliIo } from "../frame/io.ts";

export function* imageComplaints(config: Config, env: CliIo["env"]): Iterable<Complaint> {
  const exitCode = ExitCode.invocation;
  const named = env.ZOO_SERVERS?.match(/[^\s,]+/g)?.length ?? 0;
  // A reconfig may have removed the other members.
  const isAlone = config.mode !== "quorum" ||
    (config.membership.members.size === 1 && config.dynamicConfigPath === null);
  if (isAlone && named > 1) {
    yield {
      severity: "error",
      exitCode,
      key: null,
      where: "ZOO_SERVERS",
      message: `this variable names ${named} members, but the server would run alone`,
      hint:
        "write the server.N lines into zoo.cfg, let the image write that file, or unset the variable",
    };
  }
  if (!isAlone && env.ZOO_MY_ID && env.ZOO_MY_ID.trim() !== String(config.sid)) {
    yield {
      severity: "warning",
      exitCode,
      key: "myid",
      where: "ZOO_MY_ID",
      message: `this variable has no effect, because the server already has the id ${config.sid}`,
      hint: "check that the data directory belongs to this member",
    };
  }
}
