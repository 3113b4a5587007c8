// Installs kazoo, the client for Python.

import { join } from "node:path";
import { install, scripts } from "./install.ts";

export const VERSION = "2.11.0";

export const installed = await install({
  name: `kazoo-${VERSION}`,
  needs: [["python3", "--version"]],
  steps: [
    ["python3", "-m", "venv", "env"],
    ["env/bin/pip", "install", "--quiet", `kazoo==${VERSION}`],
  ],
});

export const kazooCommand = (dir, script, ...words) => [
  join(dir, "env", "bin", "python"),
  join(scripts, script),
  ...words,
];

/** Python that plants a bug in kazoo: it forgets the last zxid that it has seen. */
export const FORGETS_ZXID = `
from kazoo.protocol.serialization import Connect
right = Connect.serialize
Connect.serialize = lambda self: right(self._replace(last_zxid_seen=0))
`;
