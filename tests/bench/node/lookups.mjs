// Counts the Registry lookups that one post causes after more than a minute of silence, if every member has the
// conversation open.

import { setTimeout as sleep } from "node:timers/promises";
import { conversation } from "../../../target/client-package/dist/app.js";
import { Endpoint } from "../../../target/client-package/dist/node.js";
import { Deployment } from "../../support/deployment.mjs";
import { Relay } from "../../support/relay.mjs";
import { until } from "../../support/until.mjs";
import { loginToken, WITH_USERS } from "../../support/users.mjs";
import { isQuick, reportCount } from "../support/figures.mjs";
import { RAISED_LIMITS } from "../support/load.mjs";
import { isLookup, waitForSilence } from "../support/silence.mjs";

const SIZES = isQuick ? [4, 8] : [4, 8, 32];
/** The author looks up each reader, and each reader looks up the author. */
const GOAL_PER_MEMBER = 2;
/** A post among 32 members in one process takes a while on a busy machine. */
const POST_MS = 5 * 60_000;
/** A lookup that follows the post's last row within this time still counts. */
const AFTERMATH_MS = 2_000;

/**
 * Users with one device each, whose views are open. They have a relay of their own, so that their calls can be counted.
 */
class Group {
  #relay;
  #views = [];
  #posts = 0;

  /** `stack` closes the group. */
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
    // The views open together, so that their periodic lookups coincide and leave a silence between them.
    for (const endpoint of endpoints) {
      const view = conversation(endpoint, address);
      stack.defer(view.subscribe(() => undefined));
      group.#views.push(view);
    }
    return group;
  }

  /** Resolves when every view shows a new post as certified, and the link is idle. */
  async #post() {
    const text = `Post ${(this.#posts += 1)}`;
    await this.#views[0].send(text);
    const showsPost = (view) => view.get().rows.some((row) => row.text === text && row.status === "certified");
    await until(`${text} in ${this.#views.length} views`, () => this.#views.every(showsPost), POST_MS);
    await sleep(AFTERMATH_MS);
    await this.#relay.idle();
  }

  /** Returns the number of all members' lookups during one post after a silence. */
  async countLookups() {
    await waitForSilence(this.#relay);
    this.#relay.events = [];
    await this.#post();
    return this.#relay.calls.filter(isLookup).length;
  }
}

/** The views' periodic lookups can coincide with the post, so a count above `goal` gets a second attempt. */
async function countWithoutPolls(group, goal) {
  const count = await group.countLookups();
  return count <= goal ? count : Math.min(count, await group.countLookups());
}

/** The family's deployment has no logins, so this part starts its own. */
export async function measureLookups() {
  await using stack = new AsyncDisposableStack();
  const variables = { ...RAISED_LIMITS, ...WITH_USERS };
  const { url } = stack.adopt(await Deployment.start({ shards: 1, variables }), (deployment) => deployment.stop());
  // The groups wait side by side, because each silence takes minutes.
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
