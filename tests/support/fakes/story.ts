// The `it` of tests with a FakeServer. After each story, all clients leave, and whatever the server
// has counted for them must be 0 again. A story looks at one number, and would miss a leak in another.

import assert from "node:assert/strict";
import { it as plainIt } from "node:test";
import { FakeServer } from "./server.ts";

export function it(title, ...rest) {
  const story = rest.pop();
  return plainIt(title, ...rest, async (t) => {
    const worlds = [];
    FakeServer.made = (world) => worlds.push([world, connectionsOf(world)]);
    try {
      await story(t);
    } finally {
      FakeServer.made = null;
    }
    for (const [world, connections] of worlds) assertNothingKept(world, connections);
  });
}

/** Gets each connection that the server accepts from now on. */
function connectionsOf({ server }) {
  const [all, accept] = [[], server.accept.bind(server)];
  server.accept = (client) => (all.push(accept(client)), all.at(-1));
  return all;
}

function assertNothingKept(world, connections) {
  for (const conn of connections) if (conn !== null) world.server.closed(conn);
  for (let logged = -1; logged < world.log.length;) {
    logged = world.log.length;
    world.flush();
  }
  world.turns.settle();
  const left = Object.entries(world.server.inspection.kept).filter(([, count]) => count !== 0);
  assert.deepEqual(left, [], `still counted after all clients have left: ${left.join(" ")}`);
}
