// Installs Kafka 3.9, the last line that needs ZooKeeper.

import { join } from "node:path";
import { install, scripts } from "./install.ts";

export const VERSION = "3.9.1";
const GOAL = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies";
const pom = join(scripts, "kafka", "pom.xml");

export const installed = await install({
  name: `kafka-${VERSION}`,
  needs: [["java", "-version"], ["mvn", "-v"]],
  steps: [["mvn", "-q", "-B", "-f", pom, GOAL, "-DoutputDirectory={dir}/jars"]],
  sources: ["kafka/pom.xml"],
});
