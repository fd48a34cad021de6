// Tests how the assistant template limits the memory used by pictures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { PictureLoader } from "../../apps/cli/init/templates/assistant/worker/pictures.ts";

const endpoint = { download: async ({ name }) => (name === "lost" ? assert.fail("expired") : new Blob([name])) };
const picture = (name, megabytes, type = "image/png") => ({ name, type, size: megabytes * 1e6 });
const namesOf = async (pictures) => Array.from(pictures.keys(), ({ name }) => name);
const { signal } = new AbortController();

test("PictureLoader loads the newest four pictures that fit in 5 MB, and reports a failed download", async () => {
  const errors = [];
  const load = (...files) =>
    new PictureLoader(({ message }) => errors.push(message)).load(endpoint, files, signal, namesOf);
  assert.deepEqual(await load(..."abcde".split("").map((name) => picture(name, 0.1))), ["e", "d", "c", "b"]);
  assert.deepEqual(await load(picture("a", 1), picture("b", 3), picture("c", 4), picture("d", 6)), ["c", "a"]);
  assert.deepEqual(await load(picture("a", 1), picture("lost", 1), picture("b", 1, "image/svg+xml")), ["a"]);
  assert.deepEqual(errors, ["expired"]);
});

test("PictureLoader waits for another load to free memory, unless aborted or given no pictures", async () => {
  const loader = new PictureLoader(assert.fail);
  const first = Promise.withResolvers();
  const stop = new AbortController();
  void loader.load(endpoint, [picture("first", 5)], signal, () => first.promise);
  const stopped = loader.load(endpoint, [picture("stopped", 4)], stop.signal, assert.fail);
  const waiting = loader.load(endpoint, [picture("second", 4)], signal, namesOf);
  assert.deepEqual(await loader.load(endpoint, [], signal, namesOf), []);
  stop.abort();
  await assert.rejects(stopped, { name: "AbortError" });
  assert.equal(await Promise.race([waiting, settle("still waiting")]), "still waiting");
  first.resolve();
  assert.deepEqual(await waiting, ["second"]);
});
