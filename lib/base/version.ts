// Our own version, and the ZooKeeper release whose behaviour we follow. Monitors and clients match
// the leading x.y.z of the latter, so it comes first wherever Java prints its version
// (operations.md 2.2).

export const VERSION = "1.4.0";
export const ZOOKEEPER_VERSION = "3.9.6";
