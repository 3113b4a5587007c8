// A command as a value: its options, its help and its work. The frame parses the arguments, prints
// the help, and reports every wrong argument in the same form, with exit code 2.

import { ExitCode } from "../../base/errors.ts";
import { helpText } from "./help.ts";
import type { CliIo } from "./io.ts";
import {
  fullName,
  type Options,
  parse,
  Refusal,
  type Syntax,
  type Values,
} from "../../base/text/options.ts";

export { Refusal };

export interface Definition<O extends Options> extends Syntax<O> {
  /**
   * Does the work and returns the exit code. `words` are the arguments that are not options, and
   * `child` is the command behind `--`. Throws {@link Refusal} if the arguments are wrong.
   */
  run(
    options: Values<O>,
    io: CliIo,
    words: readonly string[],
    child: readonly string[],
  ): number | Promise<number>;
}

export interface Command<O extends Options = Options> {
  readonly syntax: Syntax<O>;
  /** The output of `--help`. */
  readonly help: string;
  /** Resolves to the exit code. `args` are the arguments after the command's name. */
  readonly run: (args: readonly string[], io: CliIo) => Promise<number>;
}

export function command<const O extends Options>(definition: Definition<O>): Command<O> {
  const help = helpText(definition);
  const run = async (args: readonly string[], io: CliIo): Promise<number> => {
    try {
      const given = parse(definition, args, io.env);
      if (given !== "help") {
        for (const text of given.warnings) io.stderr.write(`warning: ${text}\n`);
        return await definition.run(given.options, io, given.words, given.child);
      }
      io.stdout.write(help);
      return 0;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const name = fullName(definition);
      io.stderr.write(`${name}: ${error.message}\ntry ${name} --help\n`);
      return ExitCode.invocation;
    }
  };
  return { syntax: definition, help, run };
}
