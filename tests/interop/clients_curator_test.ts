// Unmodified Curator, whose recipes most Java programs use: with Java's server and with ours, and
// beside the recipes of our client.

import { join } from "node:path";
import { casesOf, compareClient } from "../support/clients/compare.ts";
import { curatorCommand, installed, testContention, version } from "../support/clients/curator.ts";
import { scripts } from "../support/clients/install.ts";

compareClient({
  title: `Curator ${version}`,
  installed,
  cases: casesOf(join(scripts, "java/CuratorRecipes.java"), /^ {4}cases\.put\("(\w+)"/gm),
  command: (hosts, dir) => curatorCommand(dir, "CuratorRecipes", hosts),
});

testContention(2);
