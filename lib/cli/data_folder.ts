// Prints the dataDir or dataLogDir of a zoo.cfg whose encoding or escapes zkEnv.sh cannot read. The
// script runs it as `zkpeer --data-folder KEY FILE`. It is not a command for users.

import { readFileSync } from "node:fs";
import process from "node:process";
import { dataFoldersIn } from "../server/config/data_folders.ts";

const [key, file] = process.argv.slice(2);
const folders = dataFoldersIn(readFileSync(file, "latin1"));
process.stdout.write((key === "dataDir" ? folders?.dataDir : folders?.dataLogDir) ?? "");
