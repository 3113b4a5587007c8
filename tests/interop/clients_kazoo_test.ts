// Unmodified kazoo with all of its recipes, with Java's server and with ours.

import { join } from "node:path";
import { casesOf, compareClient } from "../support/clients/compare.ts";
import { scripts } from "../support/clients/install.ts";
import { installed, kazooCommand, VERSION } from "../support/clients/kazoo.ts";

const SCRIPT = "kazoo_recipes.py";

compareClient({
  title: `kazoo ${VERSION}`,
  installed,
  cases: casesOf(join(scripts, SCRIPT), /^@case\ndef (\w+)/gm),
  command: (hosts, dir) => kazooCommand(dir, SCRIPT, hosts),
  env: { PYTHONIOENCODING: "utf-8", PYTHONDONTWRITEBYTECODE: "1" },
});
