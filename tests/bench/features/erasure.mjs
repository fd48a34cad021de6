// Measures `conclave operate erase-user` for a usual user, and for users with ten times the posts or the devices.

import assert from "node:assert/strict";
import { isQuick } from "../support/figures.mjs";
import { App, exchange } from "./app.mjs";
import { measureOperator } from "./command_usage.mjs";
import { LINEAR, reportPair } from "./rows.mjs";

/** The length of a usual conversation. Half of the posts are the user's, and every tenth has a file. */
const POSTS = isQuick ? 10 : 20;
const POSTS_PER_FILE = 10;

/** Gives `user` devices that each have a conversation with the agent, and returns the CPU time of erasing the user. */
async function measureUser(app, user, { devices, posts }) {
  const text = `a secret of ${user}`;
  for (let count = 0; count < devices; count += 1) {
    await using device = await app.device(user);
    for (let position = 0; position < posts; position += 2) {
      const files = position % POSTS_PER_FILE === 0 ? [await device.attach(new File([text], "note.txt"))] : [];
      await exchange(device, [{ type: "text", text }, ...files]);
    }
    await device.settled({ quietMs: 0 });
  }
  assert.equal(await app.objects.call("desk", "isStored", text), devices > 0);
  let command;
  const workerMs = await app.cpuMs(async () => (command = await measureOperator(app.url, "erase-user", user)));
  const { conversations, files } = command.result;
  assert.deepEqual([conversations, files], [devices, (devices * posts) / POSTS_PER_FILE]);
  assert.equal(await app.objects.call("desk", "isStored", text), false);
  return workerMs + command.cpuMs;
}

export async function measureErasure() {
  await using app = await App.start("desk");
  // The first erasure also compiles the Worker's code.
  await measureUser(app, "first", { devices: 1, posts: POSTS });
  const long = await measureUser(app, "long", { devices: 1, posts: 10 * POSTS });
  const wide = await measureUser(app, "wide", { devices: 10, posts: POSTS });
  // The small cases come last, so that any remaining warm-up cannot flatter the growth.
  const unknown = await measureUser(app, "unknown", { devices: 0, posts: 0 });
  const usual = await measureUser(app, "usual", { devices: 1, posts: POSTS });
  const report = (what, pair, goal) => reportPair(`\`erase-user\` with ${what}`, [pair], (costs) => costs, { goal });
  report(`${POSTS} posts (baseline: a user without data)`, [unknown, usual], 2);
  report(`${10 * POSTS} posts (baseline: ${POSTS} posts)`, [usual, long], LINEAR);
  report(`10 devices of ${POSTS} posts each (baseline: one device)`, [usual, wide], LINEAR);
}
