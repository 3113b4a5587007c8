// The programs for well-known clients in the folder programs, and how they are built and started.
// `{programs}` stands for that folder, `{build}` for an empty one.

export interface ReadyProgram {
  readonly name: string;
  /** What must be installed. */
  readonly needs: string;
  /** Shell commands that run once, before the cases. */
  readonly build: readonly string[];
  readonly command: readonly string[];
}

export const READY_PROGRAMS: readonly ReadyProgram[] = [
  {
    name: "kazoo",
    needs: "a python3 that has the package kazoo",
    build: [],
    command: ["python3", "{programs}/kazoo_program.py"],
  },
  {
    name: "curator",
    needs: "a JDK, and the jars of curator-framework in CLASSPATH",
    build: ['javac -d "{build}" "{programs}/CuratorProgram.java"'],
    command: [
      ...["sh", "-c", 'exec java -Xmx64m -XX:TieredStopAtLevel=1 -cp "$0:$CLASSPATH" "$@"'],
      ...["{build}", "CuratorProgram"],
    ],
  },
  {
    name: "go-zookeeper",
    needs: "Go",
    build: ['go build -C "{programs}/go" -o "{build}/client" .'],
    command: ["{build}/client"],
  },
  {
    name: "c",
    needs: "a C compiler and libzookeeper_mt; CFLAGS and LDFLAGS say where, if it must be said",
    build: ['cc -O1 $CFLAGS -o "{build}/client" "{programs}/client.c" $LDFLAGS -lzookeeper_mt'],
    command: ["{build}/client"],
  },
  {
    name: "node-zookeeper-client",
    needs: "the npm package node-zookeeper-client in the current folder",
    build: [],
    command: ["node", "{programs}/node_program.cjs"],
  },
];

/** Our own client, which runs in this process. */
export const OWN = "zkpeer";
