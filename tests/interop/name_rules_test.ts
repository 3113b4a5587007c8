// Generated rules of `security.auth_to_local` go to Java's KerberosName and to zkpeer.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { clientName, parseNameRules } from "../../lib/server/auth/kerberos_names.ts";
import { Seeded } from "../support/generate.ts";
import { javaUnavailable, prepare, runJava } from "../support/servers/java.ts";

const JAVA = "3.9.6";
const JUDGE = fileURLToPath(new URL("../support/servers/NameJudge.java", import.meta.url));
const PRINCIPALS = ["ann@HOME", "Bob.2@OTHER", "a&]1/host-a.example@HOME"];
const FORMATS = "$1 $1 $1 $01 $0 $2 $10 $ - a".split(" ");
const PATTERNS = String.raw`a n+ . .* .+? \. \w \D \b \x61 \u006e ^ $ \A \z \Z | && \Q.\E []a] [^]a]
  [a-n&] [\Q^.\E] \p{Lower}+ \p{Upper} \p{Alpha}* [\p{Digit}.] [^\p{Alnum}]`.split(/\s+/);
const REPLACEMENTS = "x 0 1 & $0 $0 $1 $1 $2 $01 $ $& \\$ \\. \\\\ \\ ${one}".split(" ");

it(
  "name rules give the short names of Java",
  { skip: javaUnavailable(JAVA) ?? false },
  async () => {
    const dice = new Seeded(1);
    const some = (parts) =>
      Array.from({ length: 1 + dice.below(2) }, () => dice.pick(parts)).join("");
    const rule = () => {
      const match = dice.pick(["", `(${some(PATTERNS)}.*)`]);
      const from = `(${dice.pick(["", "?:", "?<one>"])}${some(PATTERNS)})${
        dice.pick(["", "(n)?"])
      }`;
      const change = `s/${from}/${some(REPLACEMENTS)}/${dice.pick(["", "g"])}`;
      return `RULE:[${1 + dice.below(2)}:${some(FORMATS)}]${match}${change}`;
    };
    const rows = Array.from(
      { length: 10_000 },
      () => [dice.pick(PRINCIPALS), `${rule()} ${rule()}`],
    );
    const stdin = rows.map((row) => row.join("\t")).join("\n");
    const { code, stdout, stderr } = await runJava(await prepare(JAVA), JUDGE, [], { stdin });
    assert.equal(code, 0, stderr);
    const java = stdout.split("\n");
    assert.ok(new Set(java).size > 500, "the rules make many names");
    for (const [at, [principal, rules]] of rows.entries()) {
      const names = { rules: parseNameRules(rules), removesHost: true, removesRealm: true };
      const ours = clientName(principal, principal, names, "HOME");
      assert.equal(
        ours,
        java[at],
        `${rules} makes ${ours} of ${principal}; Java makes ${java[at]}`,
      );
    }
  },
);
