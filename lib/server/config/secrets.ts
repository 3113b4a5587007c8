// Hides the values of secret keys in a configuration file before it is shown. Java shows them to
// everybody (operations.md 9).

import { keyNamed, nearestKey } from "./keys_access.ts";
import { parseProperties } from "./properties.ts";

/** Unknown keys, which Java passes on to plugins. */
const SUSPECT = /passw|secret|token|credential|digest$/i;

/** Whether the value of a key must be hidden. That includes a secret key that is misspelt. */
export function isSecret(key: string): boolean {
  const known = keyNamed(key);
  if (known !== null) return known.secret;
  const meant = nearestKey(key.replace(/^zookeeper\./, ""));
  return SUSPECT.test(key) || keyNamed(meant ?? key)?.secret === true;
}

/** The settings of a file. Comments lose their text, because people keep old passwords in them. */
export function withoutSecrets(text: string): string {
  const pieces = text.split(/(\r\n|\r|\n)/); // lines, each followed by what ends it
  // The number of lines must not change, because messages refer to them.
  const shown = pieces.map((piece) => piece.replace(/^([ \t\f]*[#!]).*/s, "$1"));
  for (const { key, line, lastLine } of parseProperties(text)) {
    for (let at = line; at <= lastLine; at++) {
      const hidden = at === line ? `${key}=***` : "";
      shown[2 * at - 2] = isSecret(key) ? hidden : pieces[2 * at - 2];
    }
  }
  return shown.join("");
}
