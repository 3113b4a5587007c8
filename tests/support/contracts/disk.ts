// What every implementation of Disk must do. The suite runs on the host's files and on the
// simulator's.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Fault } from "../../../lib/base/errors.ts";
import type { Disk } from "../../../lib/ports.ts";

export interface DiskUnderTest {
  readonly disk: Disk;
  /** An existing empty folder. Paths are built with `/`. */
  readonly dir: string;
  /** Lets time pass until the condition is true; rejects if that takes too long. */
  until(condition: () => boolean): Promise<void>;
  close(): void;
}

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
const text = (value: string): Uint8Array => new TextEncoder().encode(value);

type Step = (under: DiskUnderTest) => void | Promise<void>;

/** A `done` callback that records its calls, and a way to wait for it. */
function outcome(under: DiskUnderTest) {
  const heard: (Fault | null)[] = [];
  return {
    heard,
    done: (fault: Fault | null) => void heard.push(fault),
    over: async () => {
      await under.until(() => heard.length > 0);
      assert.equal(heard.length, 1, "called once");
      return heard[0];
    },
  };
}

const laws: Record<string, Step> = {
  "a missing folder lists as null, an empty one as an empty list": ({ disk, dir }) => {
    assert.equal(disk.list(`${dir}/none`), null);
    assert.deepEqual(disk.list(dir), []);
  },
  "folders are created with their parents; existing ones are not an error": ({ disk, dir }) => {
    disk.makeDir(`${dir}/a/b/c`);
    disk.makeDir(`${dir}/a/b/c`);
    assert.deepEqual(disk.list(`${dir}/a/b`), ["c"]);
    assert.equal(disk.isWritable(`${dir}/a/b/c`), true);
    assert.equal(disk.isWritable(`${dir}/none`), false);
  },
  "a missing file has no size and cannot be read": ({ disk, dir }) => {
    assert.equal(disk.size(`${dir}/f`), null);
    assert.throws(
      () => disk.read(`${dir}/f`),
      (error) => error instanceof Fault && error.code === "DISK" && error.message.includes("/f"),
    );
  },
  "replaceNow writes a file and leaves no other file behind": ({ disk, dir }) => {
    disk.replaceNow(`${dir}/f`, text("one"));
    disk.replaceNow(`${dir}/f`, text("second"));
    assert.deepEqual(disk.read(`${dir}/f`), text("second"));
    assert.deepEqual(disk.list(dir), ["f"]);
    assert.equal(disk.size(`${dir}/f`), 6);
  },
  "parts of a file are read up to its end": ({ disk, dir }) => {
    disk.replaceNow(`${dir}/f`, bytes(0, 1, 2, 3, 4));
    assert.deepEqual(disk.read(`${dir}/f`, 1, 3), bytes(1, 2, 3));
    assert.deepEqual(disk.read(`${dir}/f`, 3, 10), bytes(3, 4));
    assert.deepEqual(disk.read(`${dir}/f`, 5, 10), bytes());
    assert.deepEqual(disk.read(`${dir}/f`, 9), bytes());
    assert.deepEqual(disk.read(`${dir}/f`, 2), bytes(2, 3, 4));
  },
  "bytes that were read belong to the reader": ({ disk, dir }) => {
    disk.replaceNow(`${dir}/f`, bytes(1, 2));
    disk.read(`${dir}/f`).fill(9);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(1, 2));
  },
  "writing after a removal creates a new file": async (under) => {
    const { disk, dir } = under;
    const path = `${dir}/f`;
    const [first, second] = [outcome(under), outcome(under)];
    disk.write(path, 0, text("old file"));
    disk.flush(path, first.done);
    assert.equal(await first.over(), null);
    disk.remove(path);
    assert.equal(disk.size(path), null);
    disk.write(path, 0, text("new"));
    disk.flush(path, second.done);
    assert.equal(await second.over(), null);
    assert.deepEqual(disk.read(path), text("new"));
  },
  "rewriting does not change the bytes": ({ disk, dir }) => {
    disk.replaceNow(`${dir}/f`, bytes(1, 2, 3, 4, 5));
    disk.rewrite(`${dir}/f`, 1, 4);
    disk.rewrite(`${dir}/f`, 5, 5);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(1, 2, 3, 4, 5));
  },
  "truncate cuts, or extends with zeros": ({ disk, dir }) => {
    disk.replaceNow(`${dir}/f`, bytes(1, 2, 3));
    disk.truncate(`${dir}/f`, 2);
    disk.truncate(`${dir}/f`, 4);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(1, 2, 0, 0));
  },
  "remove removes a file; a missing one is not an error": ({ disk, dir }) => {
    disk.replaceNow(`${dir}/f`, bytes(1));
    disk.remove(`${dir}/f`);
    disk.remove(`${dir}/f`);
    assert.deepEqual(disk.list(dir), []);
  },
  "after a move, the old name can be used for a new file": async (under) => {
    const { disk, dir } = under;
    const [first, second] = [outcome(under), outcome(under)];
    disk.write(`${dir}/a`, 0, text("old file"));
    disk.flush(`${dir}/a`, first.done);
    assert.equal(await first.over(), null);
    disk.replaceNow(`${dir}/b`, bytes(1));
    disk.move(`${dir}/a`, `${dir}/b`);
    assert.equal(disk.size(`${dir}/a`), null);
    disk.write(`${dir}/a`, 0, text("new"));
    disk.flush(`${dir}/a`, second.done);
    assert.equal(await second.over(), null);
    assert.deepEqual(
      [disk.read(`${dir}/a`), disk.read(`${dir}/b`)],
      [text("new"), text("old file")],
    );
    assert.throws(() => disk.move(`${dir}/none`, `${dir}/c`), Fault);
  },
  "a list is sorted": ({ disk, dir }) => {
    for (const name of ["b", "a", "c"]) disk.replaceNow(`${dir}/${name}`, bytes(1));
    assert.deepEqual(disk.list(dir), ["a", "b", "c"]);
  },
  "a write creates a file, which exists after the flush": async (under) => {
    const { disk, dir } = under;
    const { done, heard, over } = outcome(under);
    disk.write(`${dir}/f`, 0, bytes(1, 2));
    disk.write(`${dir}/f`, 2, bytes(3));
    disk.flush(`${dir}/f`, done);
    assert.equal(heard.length, 0, "never from within the call");
    assert.equal(await over(), null);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(1, 2, 3));
  },
  "a write beyond the end fills the gap with zeros": async (under) => {
    const { disk, dir } = under;
    const { done, over } = outcome(under);
    disk.write(`${dir}/f`, 3, bytes(7));
    disk.flush(`${dir}/f`, done);
    assert.equal(await over(), null);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(0, 0, 0, 7));
  },
  "a write reports when it is done": async (under) => {
    const { disk, dir } = under;
    const { done, heard, over } = outcome(under);
    disk.write(`${dir}/f`, 0, bytes(5), done);
    assert.equal(heard.length, 0, "never from within the call");
    assert.equal(await over(), null);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(5));
  },
  "calls on a path are executed in order": async (under) => {
    const { disk, dir } = under;
    const order: string[] = [];
    const { done, over } = outcome(under);
    disk.write(`${dir}/f`, 0, bytes(1, 1, 1, 1), () => order.push("first"));
    disk.resize(`${dir}/f`, 8);
    disk.write(`${dir}/f`, 1, bytes(2), () => order.push("second"));
    disk.resize(`${dir}/f`, 3);
    disk.flush(`${dir}/f`, () => order.push("flush"));
    disk.write(`${dir}/f`, 2, bytes(4), () => order.push("third"));
    disk.flush(`${dir}/f`, done);
    assert.equal(await over(), null);
    assert.deepEqual(order, ["first", "second", "flush", "third"]);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(1, 2, 4));
  },
  "writing to an existing file does not truncate it": async (under) => {
    const { disk, dir } = under;
    disk.replaceNow(`${dir}/f`, bytes(1, 2, 3));
    const { done, over } = outcome(under);
    disk.write(`${dir}/f`, 1, bytes(9));
    disk.flush(`${dir}/f`, done);
    assert.equal(await over(), null);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(1, 9, 3));
  },
  "a released path can be written again at once": async (under) => {
    const { disk, dir } = under;
    disk.write(`${dir}/f`, 0, bytes(1, 2));
    disk.release(`${dir}/f`);
    disk.release(`${dir}/f`);
    disk.write(`${dir}/f`, 1, bytes(3));
    const { done, over } = outcome(under);
    disk.flush(`${dir}/f`, done);
    assert.equal(await over(), null);
    assert.deepEqual(disk.read(`${dir}/f`), bytes(1, 3));
    disk.release(`${dir}/f`);
  },
  "rename replaces an existing file": async (under) => {
    const { disk, dir } = under;
    disk.replaceNow(`${dir}/final`, text("old"));
    const { done, over } = outcome(under);
    disk.write(`${dir}/part`, 0, text("new file"));
    disk.rename(`${dir}/part`, `${dir}/final`, done);
    assert.equal(await over(), null);
    assert.deepEqual(disk.list(dir), ["final"]);
    assert.deepEqual(disk.read(`${dir}/final`), text("new file"));
  },
  "after a rename, writing to the old name creates a new file": async (under) => {
    const { disk, dir } = under;
    const { done, over } = outcome(under);
    disk.write(`${dir}/a`, 0, bytes(1));
    disk.rename(`${dir}/a`, `${dir}/b`, () => {});
    disk.write(`${dir}/a`, 0, bytes(2));
    disk.flush(`${dir}/a`, done);
    assert.equal(await over(), null);
    assert.deepEqual(disk.read(`${dir}/b`), bytes(1));
    assert.deepEqual(disk.read(`${dir}/a`), bytes(2));
  },
  "discard removes a file; a missing one is not an error": async (under) => {
    const { disk, dir } = under;
    disk.replaceNow(`${dir}/f`, bytes(1));
    const first = outcome(under);
    disk.discard(`${dir}/f`, first.done);
    assert.equal(await first.over(), null);
    assert.deepEqual(disk.list(dir), []);
    const second = outcome(under);
    disk.discard(`${dir}/f`, second.done);
    assert.equal(await second.over(), null);
  },
  "after a failure every call on that path fails until it is released": async (under) => {
    const { disk, dir } = under;
    const [write, flush, other] = [outcome(under), outcome(under), outcome(under)];
    disk.write(`${dir}/none/f`, 0, bytes(1), write.done);
    disk.flush(`${dir}/none/f`, flush.done);
    disk.write(`${dir}/g`, 0, bytes(1));
    disk.flush(`${dir}/g`, other.done);
    const fault = await write.over();
    assert.ok(fault instanceof Fault && fault.code === "DISK", String(fault));
    assert.equal(await flush.over(), fault);
    assert.equal(await other.over(), null, "other paths are not affected");
    const late = outcome(under);
    disk.write(`${dir}/none/f`, 0, bytes(1), late.done);
    assert.equal(late.heard.length, 0, "never from within the call");
    assert.equal(await late.over(), fault);
    disk.release(`${dir}/none/f`);
    disk.makeDir(`${dir}/none`);
    const again = outcome(under);
    disk.write(`${dir}/none/f`, 0, bytes(6));
    disk.flush(`${dir}/none/f`, again.done);
    assert.equal(await again.over(), null);
    assert.deepEqual(disk.read(`${dir}/none/f`), bytes(6));
  },
  "flushing a new path creates an empty file": async (under) => {
    const { disk, dir } = under;
    const { done, over } = outcome(under);
    disk.resize(`${dir}/f`, 0);
    disk.flush(`${dir}/f`, done);
    assert.equal(await over(), null);
    assert.equal(disk.size(`${dir}/f`), 0);
  },
  "thousands of writes may wait for the same file": async (under) => {
    const { disk, dir } = under;
    const count = 5_000;
    const { done, over } = outcome(under);
    for (let i = 0; i < count; i++) disk.write(`${dir}/f`, i, bytes(i));
    disk.flush(`${dir}/f`, done);
    assert.equal(await over(), null);
    assert.ok(disk.read(`${dir}/f`).every((byte, i) => byte === i % 256));
    assert.equal(disk.size(`${dir}/f`), count);
  },
  "a large write is complete": async (under) => {
    const { disk, dir } = under;
    const large = new Uint8Array(5_000_000).map((_, i) => i * 31);
    const { done, over } = outcome(under);
    disk.write(`${dir}/f`, 10, large);
    disk.flush(`${dir}/f`, done);
    assert.equal(await over(), null);
    assert.equal(disk.size(`${dir}/f`), 5_000_010);
    assert.ok(Uint8Array.from(disk.read(`${dir}/f`, 10)).every((b, i) => b === large[i]));
  },
  "free returns the number of bytes, or null if unknown": ({ disk, dir }) => {
    const free = disk.free(dir);
    assert.ok(free === null || free >= 0);
  },
  "a good folder has no obstacle, and the check leaves no file": ({ disk, dir }) => {
    assert.deepEqual([disk.obstacle(dir), disk.list(dir)], [null, []]);
  },
  "later gives what the synchronous call gives, after it has returned": async (under) => {
    const { disk, dir } = under;
    const later = async (name, ...args) => {
      const heard = [];
      disk.later(name, args, (result) => heard.push(result));
      assert.equal(heard.length, 0);
      await under.until(() => heard.length > 0);
      return heard[0];
    };
    const [file, none] = [`${dir}/f`, `${dir}/none`];
    await later("replaceNow", file, text("one"));
    await later("replaceNow", file, text("second"), file);
    assert.deepEqual([disk.read(file), disk.list(dir)], [text("second"), ["f"]]);
    for (
      const [name, ...args] of [
        ...[dir, none].map((path) => ["list", path]),
        ...[file, none].map((path) => ["size", path]),
        ...[[], [2], [2, 3], [4, 100], [6, 1], [9, 1]].map((part) => ["read", file, ...part]),
        ["obstacle", dir],
      ]
    ) assert.deepEqual(await later(name, ...args), disk[name](...args), `${name} ${args}`);
    assert.equal(typeof await later("free", dir), typeof disk.free(dir));
    const { code, message } = await later("read", none);
    assert.throws(() => disk.read(none), { code, message });
    for (const path of [file, none]) assert.equal(await later("remove", path), undefined);
    assert.deepEqual(disk.list(dir), []);
  },
};

/** Registers a test for each rule. `name` is the implementation. */
export function diskContract(name: string, make: () => DiskUnderTest): void {
  for (const [claim, law] of Object.entries(laws)) {
    test(`${name}: ${claim}`, async () => {
      const under = make();
      try {
        await law(under);
      } finally {
        under.close();
      }
    });
  }
}
