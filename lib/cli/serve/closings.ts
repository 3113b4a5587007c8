// Names what the running server gives to any caller, and zkpeer would keep for administrators.

import { allowedWords } from "../../admin/four_letter.ts";
import { whyHidden, whyShutOut } from "../../admin/hiding.ts";
import { isAnyHost, isLoopback } from "../../base/address.ts";
import type { Config } from "../../config/config.ts";
import { authOptions, clientPortsAt } from "../../peer/settings.ts";
import { ANSWER_MS, askAdmin } from "../../remote/words.ts";
import type { Tree } from "../../tree/tree.ts";
import { hostRemote } from "../../wiring/connect.ts";
import type { Loss } from "./losses.ts";

const COMMANDS = "the AdminServer's snapshot, restore, dump, watches and more";
const ADVICE = "log in as an administrator: docs/operate/security.md#administrators";

/** `tree` is the data that zkpeer would serve. */
export async function closingsOf(config: Config, tree: Tree): Promise<Loss[]> {
  const hidden = whyHidden(tree, authOptions(config));
  const allowed = allowedWords(config.fourLetterWords.join(), false);
  const words = ["dump", "wchc", "wchp"].filter((word) => allowed.has(word));
  const whyPages = config.adminEnabled ? hidden ?? whyCallersAreShutOut(config) : null;
  const status = whyPages === null ? null : await statusForStranger(config);
  if (status === 401) return []; // the running server has the same rules
  const closings: Loss[] = [];
  if (whyPages !== null && (status !== null || config.adminForceHttps)) {
    closings.push([COMMANDS, `${whyPages}; ${ADVICE}`, "setting"]);
  }
  if (hidden !== null && words.length > 0) {
    const what = `the paths in the answer to ${words.join(", ")}`;
    closings.push([what, `${hidden}; ask the AdminServer, and ${ADVICE}`, "setting"]);
  }
  return closings;
}

/** Whether some caller of the AdminServer would get no session. */
function whyCallersAreShutOut(config: Config): string | null {
  const [plain, secure] = [config.client, config.secureClient]
    .map((at) => at === null ? undefined : at.host ?? "");
  const { adminAddress: calledHost } = config;
  const caller = { isLocal: isLoopback(calledHost), calledHost, hasCertificate: false };
  return whyShutOut(clientPortsAt(config, plain, secure), caller);
}

/**
 * Asks the running AdminServer for a guarded command that has no effect without its argument. Null:
 * nothing answers in plain HTTP.
 */
async function statusForStranger(config: Config): Promise<number | null> {
  const { adminAddress, adminPort: port, adminCommandUrl } = config;
  const host = isAnyHost(adminAddress) ? "127.0.0.1" : adminAddress;
  const root = adminCommandUrl.replace(/\/$/, "");
  const request = { root, page: "set_trace_mask", via: "1.0 rehearsal", within: ANSWER_MS };
  return (await askAdmin(hostRemote(), { host, port }, request)).status;
}
