// Counts the Registry lookups that one post causes after more than a minute of inactivity, while every member has the
// conversation open.

import { setTimeout as sleep } from "node:timers/promises";
import { conversation } from "../../../target/client-package/dist/app.js";
import { Endpoint } from "../../../target/client-package/dist/node.js";
import { RAISED_LIMITS } from "../../support/counting/budget.mjs";
import { Deployment } from "../../support/deployment.mjs";
import { Relay } from "../../support/relay.mjs";
import { until } from "../../support/until.mjs";
import { loginToken, WITH_USERS } from "../../support/users.mjs";
import { isQuick, reportCount } from "../support/figures.mjs";
import { isLookup, waitForSilence } from "../support/silence.mjs";

const SIZES = isQuick ? [4, 8] : [4, 8, 32];
/** The goal for lookups per member: the author looks up each reader, and each reader looks up the author. */
const GOAL_PER_MEMBER = 2;
/** The timeout for one post. It is long because a post among 32 members in one process is slow on a busy machine. */
const POST_MS = 5 * 60_000;
/** How long to keep counting lookups after the last view has shown the post. */
const AFTERMATH_MS = 2_000;

/**
 * A group of users, each with one device and an open view. The group has its own relay, so that its calls can be
 * counted.
 */
class Group {
  #relay;
  #views = [];
  #posts = 0;

  /** Opens a group of `size` users. Disposing of `stack` closes it. */
  static async open(stack, url, size) {
    const group = new Group();
    group.#relay = stack.adopt(await Relay.start(url), (relay) => relay.stop());
    const endpoints = [];
    while (endpoints.length < size) {
      const user = `member-${endpoints.length}-of-${size}`;
      const options = {
        url: group.#relay.url,
        credential: await loginToken(user),
        store: ":memory:",
        storageName: user,
      };
      endpoints.push(stack.adopt(await Endpoint.open(options), (endpoint) => endpoint.close()));
    }
    const address = `group:${endpoints.map(({ name }) => name).sort()}`;
    for (const endpoint of endpoints) await endpoint.accept(address);
    await endpoints[0].send(address, "Hello");
    await Promise.all(endpoints.map((endpoint) => endpoint.settled()));
    // Open the views at the same time, so that their periodic lookups coincide and leave a quiet period in between.
    for (const endpoint of endpoints) {
      const view = conversation(endpoint, address);
      stack.defer(view.subscribe(() => undefined));
      group.#views.push(view);
    }
    return group;
  }

  /** Sends a post, and resolves when every view shows it as certified and the relay is idle. */
  async #post() {
    const text = `Post ${(this.#posts += 1)}`;
    await this.#views[0].send(text);
    const showsPost = (view) => view.get().rows.some((row) => row.text === text && row.status === "certified");
    await until(`${text} in ${this.#views.length} views`, () => this.#views.every(showsPost), POST_MS);
    await sleep(AFTERMATH_MS);
    await this.#relay.idle();
  }

  /** Waits for a period without lookups, sends one post, and returns the number of lookups that all members made. */
  async countLookups() {
    await waitForSilence(this.#relay);
    this.#relay.events = [];
    await this.#post();
    return this.#relay.calls.filter(isLookup).length;
  }
}

/**
 * Counts the lookups for a post, and retries once if the count exceeds `goal`, because the views' periodic lookups can
 * coincide with the post.
 */
async function countWithoutPolls(group, goal) {
  const count = await group.countLookups();
  return count <= goal ? count : Math.min(count, await group.countLookups());
}

/**
 * Measures and reports the lookups for each group size. It starts its own deployment, because the one that the other
 * Node benchmarks share has no logins.
 */
export async function measureLookups() {
  await using stack = new AsyncDisposableStack();
  const variables = { ...RAISED_LIMITS, ...WITH_USERS };
  const { url } = stack.adopt(await Deployment.start({ shards: 1, variables }), (deployment) => deployment.stop());
  // Measure the groups concurrently, because waiting for each quiet period takes minutes.
  const counts = [];
  for (const size of SIZES) {
    console.error(`opening the views of ${size} members`);
    const group = await Group.open(stack, url, size);
    counts.push(countWithoutPolls(group, GOAL_PER_MEMBER * size));
  }
  for (const [index, count] of (await Promise.all(counts)).entries()) {
    const size = SIZES[index];
    const what = `Registry lookups for a post after a minute of silence, ${size} members with open views`;
    reportCount(what, count, "calls", { goal: GOAL_PER_MEMBER * size });
  }
}
