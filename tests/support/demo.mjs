// Helpers that open the demo as different users, each in a separate browser profile.

import { AgentWindow } from "./browser.mjs";

/**
 * Returns the demo test helpers for a suite created with `inBrowser`.
 * @param {import("./suite.mjs").Suite} suite
 */
export function demoHelpers(suite) {
  let sequence = 0;
  /** Returns a unique agent name. */
  const named = (/** @type {string} */ name) => `${name}-${(sequence += 1)}`;

  /**
   * Creates a separate browser profile, as another user would have. Transitions are disabled, because the playground
   * test already exercises them with its first posts.
   */
  const profile = () => suite.browser.newContext({ reducedMotion: "reduce" });

  /** Opens a new agent in a new profile. */
  const agent = async (/** @type {string} */ name) =>
    AgentWindow.open(await profile(), suite.deployment.url, named(name));

  /** Opens two agents that share one certified post, "first". */
  const pair = async () => {
    const [alice, bob] = await Promise.all([agent("alice"), agent("bob")]);
    await alice.talkTo(bob.name);
    await alice.say("first");
    await bob.join(`agent:${alice.name}`);
    await alice.holds(["first"]);
    await bob.holds(["first"]);
    return [alice, bob];
  };

  return { named, profile, agent, pair };
}
