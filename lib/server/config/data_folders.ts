// Finds the folders that a zoo.cfg names, for tools that read a server's data. The rest of the file
// need not be valid on this machine.

import { plainText } from "./encoding.ts";
import { fileEntries, Report } from "./entries.ts";

/** `content` is the file as ISO-8859-1. Null if it has no dataDir. */
export function dataFoldersIn(
  content: string,
): { readonly dataDir: string; readonly dataLogDir: string | null } | null {
  const entries = fileEntries(plainText(content).text, "", new Report());
  const [dataDir, dataLogDir] = ["dataDir", "dataLogDir"].map((name) =>
    entries.findLast(({ key }) => key === name)?.value.trim() || null
  );
  return dataDir === null ? null : { dataDir, dataLogDir };
}
