// How to install the two clients on npm.

import { join } from "node:path";
import type { Recipe } from "./install.ts";

export const PURE = "1.1.3";
export const NATIVE = "7.3.0";
const npmInstall = ["npm", "install", "--no-audit", "--no-fund", "--loglevel=error"];
const folder = join("node_modules", "zookeeper");

export const PURE_CLIENT: Recipe = {
  name: `node-zookeeper-client-${PURE}`,
  needs: [["npm", "--version"], ["node", "--version"]],
  steps: [["npm", "init", "-y"], [...npmInstall, `node-zookeeper-client@${PURE}`]],
};

export const NATIVE_CLIENT: Recipe = {
  name: `zookeeper-${NATIVE}`,
  needs: [["npm", "--version"], ["node", "--version"], ["make", "--version"], ["cc", "--version"]],
  steps: [
    ["npm", "init", "-y"],
    // Newer npm versions run install scripts only on request, so the test runs them itself.
    [...npmInstall, "--ignore-scripts", `zookeeper@${NATIVE}`],
    ["npm", "run", "install", "--prefix", folder],
    ["node", "-e", `require("./${folder}")`],
  ],
};
