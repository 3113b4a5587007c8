// Debian's package of the C client, with the programs of ours that use it. The client with TLS is
// built from Debian's source package.

import { join } from "node:path";
import { install, type Installed, scripts } from "./install.ts";

const PACKAGES = ["libzookeeper-mt2", "libzookeeper-mt-dev", "zookeeper-bin"];
const WARNINGS = ["-std=gnu11", "-Wall", "-Wextra", "-Werror", "-DTHREADED"];
const PROGRAMS = ["client", "members", "driver"];

/** The programs are in the folder itself, and need the library of {@link libraryOf}. */
export const installC = (): Promise<Installed> =>
  install({
    name: "libzookeeper-mt",
    needs: [["apt-get", "--version"], ["dpkg-deb", "--version"], ["cc", "--version"]],
    steps: [
      ["apt-get", "download", ...PACKAGES],
      ["sh", "-c", 'for deb in *.deb; do dpkg-deb -x "$deb" .; done'],
      ["sh", "-c", "ln -sfn $(dirname usr/lib/*/libzookeeper_mt.so.2) lib"],
      ...PROGRAMS.map((name) => [
        ...[
          "cc",
          ...WARNINGS,
          "-Iusr/include",
          "-o",
          name,
          join(scripts, "c", `${name}.c`),
        ],
        ...["-Llib", "-l:libzookeeper_mt.so.2", "-lpthread"],
      ]),
    ],
    sources: PROGRAMS.map((name) => `c/${name}.c`),
  });

/** For `LD_LIBRARY_PATH`. */
export const libraryOf = (dir: string): string => join(dir, "lib");

/** The program `tls` with the library that it needs. `classpath` is that of a Java server. */
export const installTlsC = (classpath: string): Promise<Installed> =>
  install({
    name: "libzookeeper-tls",
    needs: [["dpkg-source", "--version"], ["cc", "--version"]],
    steps: [["sh", join(scripts, "c", "build_tls.sh"), classpath]],
    sources: ["debian_source.sh", "c/build_tls.sh", "c/tls.c"],
  });
