// Carries out the AdminServer's command `reload`: has the configuration read again, and applies all
// that can change while the server runs, or nothing. config/changes.ts decides what that is.

import { fields, fieldsOf } from "../../admin/json.ts";
import { done, failed, type Page } from "../../admin/routes.ts";
import { parseNameRules } from "../../auth/kerberos_names.ts";
import { checkAuthOptions } from "../../auth/mod.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import { changesOf, lostKeys, placeText } from "../../config/changes.ts";
import type { Config, ConfigResult } from "../../config/config.ts";
import type { Clock } from "../../../ports.ts";
import { authOptions } from "../settings.ts";
import type { ShownServer } from "./operator.ts";

const READ_WITHIN: Millis = 5000;
const CHECK = "zkpeer serve --check-config tells more";

/** The files, options and variables of this process, and its log. */
export interface ConfigSource {
  /** Does not wait for a file. A Fault says which one cannot be read. */
  read(done: (result: ConfigResult | Fault) => void): void;
  setLogLevel(levels: string): void;
  /** Writes a line at any level of the log. */
  readonly note: Trace["note"];
}

export interface ReloadedServer extends Pick<ShownServer, "config" | "ensemble"> {
  /** Takes a configuration that differs only in the keys that may change. */
  retune(config: Config): void;
}

export class Reload {
  readonly #source: ConfigSource;
  readonly #server: ReloadedServer;
  readonly #clock: Clock;
  #isReading = false;
  /** Null when the caller has its answer. What is read after that changes nothing. */
  #answer: ((page: Page) => void) | null = null;

  constructor(source: ConfigSource, server: ReloadedServer, clock: Clock) {
    this.#source = source;
    this.#server = server;
    this.#clock = clock;
  }

  run(answer: (page: Page) => void): void {
    if (this.#isReading) {
      return answer(this.#refusal(409, "an earlier reload still waits for a file"));
    }
    this.#isReading = true;
    this.#answer = answer;
    this.#clock.wakeAt(this.#clock.now().mono + READ_WITHIN, () => {
      this.stop();
      answer(this.#refusal(503, `the files were not read within ${READ_WITHIN / 1000} s`));
    });
    this.#source.read((result) => {
      this.#isReading = false;
      this.#answer?.(this.#apply(result));
      this.stop();
    });
  }

  stop(): void {
    this.#answer = null;
    this.#clock.wakeAt(null, () => {});
  }

  #apply(result: ConfigResult | Fault): Page {
    if (result instanceof Fault) return this.#refusal(500, result.message);
    if (!result.ok) {
      const errors = result.complaints.filter(({ severity }) => severity === "error");
      return this.#refusal(422, `${[...new Set(errors.map(placeText))].join(", ")}; ${CHECK}`);
    }
    if (!hasValidLogins(result.config)) {
      return this.#refusal(422, `check the settings for logins; ${CHECK}`);
    }
    const { config: running, ensemble } = this.#server;
    const { membership } = ensemble ?? running;
    const lost = lostKeys(running, membership, result.config).join(", ");
    if (lost !== "") {
      const advice = "write it whole, or restart the server to do without that";
      return this.#refusal(
        422,
        `the configuration no longer sets ${lost}, so a file may be half written; ${advice}`,
      );
    }
    const { config, applied, needsRestart, warnings } = changesOf(
      running,
      membership,
      result.config,
      result.warnings,
    );
    this.#server.retune(config);
    this.#source.setLogLevel(config.logLevel);
    this.#source.note("info", "config", "the configuration was read again", {
      applied: applied.map(({ key, to }) => `${key}=${to}`).join(" ") || "nothing",
      needsRestart: needsRestart.join(", ") || "nothing",
    });
    for (const warning of warnings) this.#source.note("warn", "config", warning);
    return done(
      "reload",
      fields(
        ["applied", applied.map(fieldsOf)],
        ["needs_restart", needsRestart],
        ["warnings", warnings],
      ),
    );
  }

  #refusal(status: number, why: string): Page {
    this.#source.note("warn", "config", "a reload has changed nothing", { why });
    return failed(status, "reload", `nothing was changed: ${why}`);
  }
}

/** A start also fails for these, although the file is read. */
function hasValidLogins(config: Config): boolean {
  try {
    checkAuthOptions(authOptions(config));
    parseNameRules(config.nameRules);
    return true;
  } catch (error) {
    if (!isFault(error, "CONFIG")) throw error;
    return false;
  }
}
