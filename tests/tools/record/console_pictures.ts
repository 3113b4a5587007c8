// Takes pictures of the console into .cache/pictures: each view wide and narrow, light and dark.
// fixtures/pictures/console.png is a copy of ensemble-1400-light.png.

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { openBrowser } from "../../support/clients/browser.ts";
import { MixedEnsemble, OURS } from "../../support/servers/mixed_ensemble.ts";
import { addressesOf, startConsole } from "../../support/status.ts";

const mixed = await MixedEnsemble.lay(["3.9.5", OURS, OURS]);
await mixed.startAll();
await mixed.persist(
  [1],
  "/app",
  new TextEncoder().encode('{"replicas":3,"zones":["east","west"]}'),
);
let isOver = false;
const load = mixed.sids.map(async (sid) => {
  const zk = mixed.client([sid]);
  const path = await zk.create(`/app/worker-${sid}`, null, { ephemeral: true });
  for (; !isOver; await wait(40 * sid + 20 * Math.sin(performance.now() / 3000))) {
    await Promise.all([zk.set(path, "busy"), zk.get("/app")]);
  }
});
// Workers keep coming, and each registers itself and watches the others.
load.push((async () => {
  for (let count = 0; !isOver && count < 20; count++, await wait(2000)) {
    const zk = mixed.client([mixed.sids[count % 4 % 3]]);
    await zk.create(`/app/guest-${count}`, null, { ephemeral: true });
    for (let other = 0; other < count; other++) {
      await zk.get(`/app/guest-${other}`, { watch: true });
    }
  }
})());
const site = await startConsole(addressesOf(mixed));
const page = await openBrowser(site.url);
await wait(30_000);
mkdirSync(".cache/pictures", { recursive: true });
for (const view of ["ensemble", "sessions", "tree/app"]) {
  await page.run(`location.hash = "${view}"`);
  for (const width of [1400, 400]) {
    for (const theme of ["light", "dark"]) {
      await page.emulate(width, 1130, theme);
      await wait(1000);
      writeFileSync(
        `.cache/pictures/${view.split("/")[0]}-${width}-${theme}.png`,
        await page.picture(),
      );
    }
  }
}
isOver = true;
await Promise.all([...load, page.close(), site.stop()]);
await mixed.close();
rmSync(mixed.dir, { recursive: true });
