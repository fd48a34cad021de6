// Measures how long it takes to seal a user's store at sign-out and to unseal it at the next login, and how much memory
// that takes. Every step starts in a new page, so that it cannot reuse memory that an earlier step has freed.

import assert from "node:assert/strict";
import { median } from "../../support/counting/budget.mjs";
import { waitUntilQuiet } from "../../support/counting/quiet.mjs";
import { loginToken, PROGRAM_KEY } from "../../support/users.mjs";
import { isQuick, reportTurns, reportValue } from "../support/figures.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";
import { CONVERSATIONS } from "./start.mjs";

const SMALL = isQuick ? { posts: 500, turns: 1 } : { posts: 10_000, turns: 3 };
const LARGE = { posts: 10 * SMALL.posts, turns: 1 };
const STEPS = ["seal", "unseal"];
const SMALL_GOAL_MS = 2_000;
/** The goal for the large store's times, relative to the small store's. */
const TIME_RATIO_GOAL = 10;
/**
 * The same for memory. It should not grow at all, but its peak depends on when garbage is collected. A quick run has no
 * goal, because its stores are too small for the garbage to level off.
 */
const MEMORY_RATIO_GOAL = isQuick ? undefined : 1.25;

/** Defines `window.app`, whose functions use `options` for `Endpoint.open`. Runs in a page. */
async function installApp(options) {
  const { Endpoint } = await import("/client/index.js");
  const { signOut } = await import("/client/app.js");
  let endpoint;
  window.app = {
    async open() {
      const start = performance.now();
      endpoint = await Endpoint.open(options);
      const ms = performance.now() - start;
      await endpoint.settled({ quietMs: 0 });
      return { ms };
    },

    /** Runs `Endpoint.open` until it asks for the engine's worker, by which time it has unsealed the store. */
    openUntilEngine: () =>
      new Promise((resolve, reject) => {
        const start = performance.now();
        function worker() {
          resolve({ ms: performance.now() - start });
          throw new Error("the engine is not measured");
        }
        Endpoint.open({ ...options, worker }).catch(reject);
      }),

    /** Returns the device's address, and the length and the newest post of each conversation. */
    async summarize() {
      const conversations = [];
      for (const { address, posts } of await endpoint.conversations()) {
        const [{ hash }] = (await endpoint.history(address, { last: 1 })).entries;
        const [receivedAt] = await endpoint.receivedAt(address, [hash]);
        conversations.push({ address, posts, hash, receivedAt });
      }
      return { address: endpoint.address, conversations };
    },

    /** Signs out with the endpoint or, if this page has opened none, with the options. */
    async signOut(signOutOptions) {
      const start = performance.now();
      const closed = endpoint?.closed.then(() => performance.now() - start);
      await signOut(endpoint ?? options, signOutOptions);
      return { ms: performance.now() - start, closedMs: await closed };
    },
  };
}

/** Returns the number and a hash of a store's readable posts, and of their arrival times. Runs in a page. */
async function hashHistory(store) {
  const done = (request) =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });
  const database = await done(indexedDB.open(store));
  async function hashRows(name, prefix) {
    let count = 0;
    let hash = new ArrayBuffer(0);
    for (let after = prefix; ; ) {
      const table = database.transaction(name).objectStore(name);
      const range = IDBKeyRange.bound(after, [...prefix, []], true);
      const [keys, values] = await Promise.all([table.getAllKeys(range, 2_000), table.getAll(range, 2_000)].map(done));
      if (keys.length === 0) return { count, hash: new Uint8Array(hash).toHex() };
      hash = await crypto.subtle.digest("SHA-256", await new Blob([hash, JSON.stringify(keys), ...values]).bytes());
      count += keys.length;
      after = keys.at(-1);
    }
  }
  const history = { posts: await hashRows("certified_records", []), arrivals: await hashRows("local", ["arrival"]) };
  database.close();
  return history;
}

const call = (page, name, argument) => page.evaluate(([own, value]) => window.app[own](value), [name, argument]);

/** A user's device whose store is prefilled with a generated history. */
class Device {
  #browser;
  #url;
  #user;
  #summary;

  static async create(browser, url, posts) {
    const device = new Device();
    device.#browser = browser;
    device.#url = url;
    device.#user = `user-${posts}`;
    const credentials = { reader: await loginToken(device.#user), writers: PROGRAM_KEY };
    await browser.writeHistory(device.#user, {
      posts,
      conversations: CONVERSATIONS,
      credentials,
      hasArrivalTimes: true,
    });
    // The endpoint did not write these rows itself, so its first start verifies them in full.
    await device.visit({ keepReadable: true });
    for (const one of device.#summary.conversations)
      assert.deepEqual([one.posts, one.receivedAt > 0], [posts / CONVERSATIONS, true]);
    return device;
  }

  /** Logs in, checks that the device and its conversations are unchanged, and signs out with `signOutOptions`. */
  async visit(signOutOptions) {
    await using page = await this.#newPage();
    await waitUntilQuiet();
    const open = await call(page, "open");
    const summary = await call(page, "summarize");
    assert.deepEqual(summary, (this.#summary ??= summary));
    await waitUntilQuiet();
    return { open, signOut: await call(page, "signOut", signOutOptions) };
  }

  /** Calls `name` in a page that runs no engine, because starting or ending one would hide the memory that it takes. */
  async measureMemory(name) {
    await using page = await this.#newPage();
    return await this.#browser.measureAddedMemory(() => call(page, name));
  }

  async hashHistory() {
    await using page = await this.#browser.newEmptyPage();
    return await page.evaluate(hashHistory, this.#user);
  }

  async #newPage() {
    const page = await this.#browser.newEmptyPage();
    const credential = await loginToken(this.#user);
    await page.evaluate(installApp, { url: this.#url, storageName: this.#user, credential });
    return page;
  }
}

/** Returns the median of each figure for a store with `posts` posts. Each turn seals and unseals it twice. */
async function measureStore(machine, { posts, turns }) {
  await using browser = await ReadersBrowser.launch(machine.url);
  const device = await Device.create(browser, machine.url, posts);
  const history = await device.hashHistory();
  assert.equal(history.posts.count, posts);
  assert.ok(history.arrivals.count >= posts, `only ${history.arrivals.count} posts have an arrival time`);
  const assertSealed = async () => {
    const left = await device.hashHistory();
    assert.deepEqual([left.posts.count, left.arrivals.count], [0, 0], "the store is still readable");
  };
  const runs = [];
  while (runs.length < turns) {
    const { open: readable, signOut } = await device.visit();
    await assertSealed();
    const { open: sealed } = await device.visit({ keepReadable: true });
    const seal = await device.measureMemory("signOut");
    await assertSealed();
    const unseal = await device.measureMemory("openUntilEngine");
    assert.deepEqual(await device.hashHistory(), history);
    runs.push({
      readable,
      closed: { ms: signOut.closedMs },
      seal: { ...seal, ms: signOut.ms },
      unseal: { ...unseal, ms: sealed.ms - readable.ms },
    });
  }
  return (step, field) => Math.round(median(runs.map((run) => run[step][field])));
}

export async function measureSealing(machine) {
  const [few, many] = [SMALL, LARGE].map(({ posts }) => `${posts.toLocaleString("en")} posts`);
  const small = await measureStore(machine, SMALL);
  for (const step of STEPS) reportValue(`time to ${step} a store: ${few}`, small(step, "ms"), "ms", SMALL_GOAL_MS);
  console.error(`preparing a store with ${many}`);
  const large = await measureStore(machine, LARGE);
  const compare = (what, step, field, unit, goal) =>
    reportTurns(`${what}: ${many} (baseline: ${few})`, [[small(step, field), large(step, field)]], unit, goal);
  for (const step of STEPS) {
    compare(`time to ${step} a store`, step, "ms", "ms", TIME_RATIO_GOAL);
    compare(`CPU time to ${step} a store`, step, "cpuMs", "ms of CPU");
    compare(`memory that the page's process adds to ${step} a store`, step, "pageMib", "MiB", MEMORY_RATIO_GOAL);
    compare(`memory that the browser's main process adds to ${step} a store`, step, "browserMib", "MiB");
  }
  compare("from `signOut` until `closed` resolves", "closed", "ms", "ms");
  compare("opening a store that was left readable", "readable", "ms", "ms");
}
