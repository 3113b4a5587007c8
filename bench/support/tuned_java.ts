// The Java release that zkpeer is compared with, and how an expert would run it. No setting here
// weakens durability or turns off a check. bench/README.md gives the reasons.

export const JAVA = "3.9.5";

/** The parallel collector has the highest throughput, and ZGC has the shortest pauses. */
export type Collector = "Parallel" | "Z";

const PROPERTIES = {
  serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
  watchManagerName: "org.apache.zookeeper.server.watch.WatchManagerOptimized",
  "commitProcessor.numWorkerThreads": 0,
  "commitProcessor.maxReadBatchSize": 1000,
  "commitProcessor.maxCommitBatchSize": 1000,
  "learner.asyncSending": true,
};

/** The default is a third of the heap, which a large tree could not use. */
const YOUNG_MIB = 1024;

/** The arguments of the JVM. Its fixed heap has room for `liveBytes` of data. */
export function tunedJava(liveBytes = 0, collector: Collector = "Parallel"): string[] {
  const heapMib = 2 * YOUNG_MIB + Math.ceil(liveBytes / 2 ** 20);
  return [
    `-Xms${heapMib}m`,
    `-Xmx${heapMib}m`,
    `-XX:+Use${collector}GC`,
    ...collector === "Parallel" ? [`-Xmn${YOUNG_MIB}m`, "-XX:+UseTransparentHugePages"] : [],
    ...Object.entries(PROPERTIES).map(([key, value]) => `-Dzookeeper.${key}=${value}`),
  ];
}

/** The heap that Java needs for a znode with 100 bytes of data, with a margin. */
export const JAVA_ZNODE_BYTES = 540;
