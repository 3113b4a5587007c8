// Finds what a command would drop or change of its input. zkCli does that in silence. The shell
// refuses the command before anything is sent, and only warns if it stands in for zkCli.

import type { Call, ShellCommand } from "./call.ts";
import type { Arguments, Line } from "./syntax.ts";

/** The messages repeat no word, because it may be a part of a password. */
export function checkInput(call: Call, command: ShellCommand, given: Arguments, line: Line): void {
  const [name] = line.words;
  if (line.mayHaveLostBytes && line.words.some((word) => word.includes("\ufffd"))) {
    call.doubt("bytes that are not UTF-8 become U+FFFD; convert the text, or use --file for data");
  }
  if (line.hasOpenQuote) call.doubt("a quote is not closed, so it is dropped");
  for (const option of given.repeated) {
    call.doubt(`${name} reads only the first value of its option ${option}`);
  }
  const { wordsRead = Infinity } = command;
  const read = typeof wordsRead === "number" ? wordsRead : wordsRead(call);
  if (call.words.length > read) {
    call.doubt(
      `${name} reads ${read} of its ${call.words.length} arguments and drops the rest; ` +
        "put quotes around an argument with spaces",
    );
  }
}
