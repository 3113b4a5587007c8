// Our command line with a disk that fails at the last flush of a stop.

import { Fault } from "../../../lib/base/errors.ts";
import { start } from "../../../lib/cli/main.ts";
import { Store } from "../../../lib/server/store/store.ts";

const { close } = Store.prototype;
Store.prototype.close = function (done) {
  close.call(this, () => done(new Fault("DISK", "the last flush failed")));
};
await start();
