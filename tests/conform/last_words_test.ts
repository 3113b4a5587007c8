// The line that is quoted when a client's program ends. The outputs are those of real crashes,
// with fewer frames.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LastWords } from "../../lib/tools/conform/client/last_words.ts";

const ROWS = [
  ["the message of a panic in Go", "panic: runtime error: invalid memory address", [
    "panic: runtime error: invalid memory address",
    "[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x47a76d]",
    "",
    "goroutine 1 [running]:",
    "panic({0x483840?, 0x520af0?})",
    "\t/usr/local/go/src/runtime/panic.go:860 +0x13a",
    "exit status 2",
  ]],
  ["the message of a fatal error in Go", "fatal error: stack overflow", [
    "runtime: goroutine stack exceeds 1000000000-byte limit",
    "fatal error: stack overflow",
    "",
    "runtime stack:",
    "main.readError(0x2aaaa4d?)",
    "\t/src/main.go:2 +0x2b fp=0x14d53b9e03a0 sp=0x14d53b9e0398 pc=0x47a76b",
  ]],
  ["the last exception in Python, whatever its name is", "ConnectionLoss: no such code", [
    "Traceback (most recent call last):",
    '  File "main.py", line 3, in <module>',
    "    {}[-999]",
    "    ~~^^^^^^",
    "KeyError: -999",
    "",
    "The above exception was the direct cause of the following exception:",
    "",
    "Traceback (most recent call last):",
    '  File "main.py", line 5, in <module>',
    "    raise ConnectionLoss(text) from error",
    "ConnectionLoss: no such code",
    "see the error table",
  ]],
  [
    "an exception in Java with its cause",
    'Exception in thread "main" java.lang.Error: no session, caused by java.io.IOException: len 0',
    [
      'Exception in thread "main" java.lang.Error: no session',
      "\tat Main.main(Main.java:1)",
      "Caused by: java.io.IOException: len 0",
      "\t... 1 more",
    ],
  ],
  ["an error in Node", "RangeError: offset is out of range", [
    "/src/main.js:1",
    "throw error;",
    "^",
    "",
    "RangeError: offset is out of range",
    "    at Object.<anonymous> (/src/main.js:1:15)",
    "",
    "Node.js v20.20.2",
  ]],
  ["a text that Node has thrown", "no such code", [
    "/src/main.js:1",
    'throw "no such code";',
    "^",
    "no such code",
    "(Use `node --trace-uncaught ...` to show where the exception was thrown)",
  ]],
  ["a full heap in Node", "FATAL ERROR: Reached heap limit", [
    "FATAL ERROR: Reached heap limit",
    "----- Native stack trace -----",
    "10: 0xee85e7 v8::internal::V8::FatalProcessOutOfMemory(v8::internal::Isolate*) [node]",
  ]],
  ["an error in Deno", "error: Uncaught (in promise) RangeError: out of range", [
    "error: Uncaught (in promise) RangeError: out of range",
    'const error = new RangeError("out of range");',
    "              ^",
    "    at file:///src/main.js:1:15",
  ]],
  ["the message of the first panic in Rust", "index out of bounds: the len is 0", [
    "thread '<unnamed>' (22669) panicked at main.rs:1:63:",
    "index out of bounds: the len is 0",
    "stack backtrace:",
    "   1: core::panicking::panic_fmt",
    "",
    "thread 'main' (22668) panicked at main.rs:1:100:",
    "called `Result::unwrap()` on an `Err` value: Any { .. }",
  ]],
  ["the last line that names an error", "error: two", ["error: one", "error: two", "bye"]],
  ["the last line, if none names an error", "bye", ["hello", "bye", "  indented", ""]],
  ["the beginning of a long line", "x".repeat(500), ["x".repeat(100_000)]],
] as const;

describe("the last words of a program are", () => {
  for (const [title, quoted, lines] of ROWS) {
    it(title, () => {
      const words = new LastWords();
      for (const line of lines) words.add(line);
      assert.equal(words.reason, quoted);
    });
  }
});
