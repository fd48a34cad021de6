// @ts-nocheck
// Sets up two members in the simulation's `World`, for the tests of the outbox and of files.

import assert from "node:assert/strict";
import { conversation, conversations } from "../../../web-client/ts/app.ts";
import { internalsOf } from "../../../web-client/ts/endpoint/internals.ts";
import { SOON_MS } from "./checkers.mjs";
import { Engine } from "./engine.mjs";
import { createIdentity, seedCipher } from "./identity.mjs";
import { Process } from "./process.mjs";
import { World } from "./world.mjs";

export const pdf = (name, bytes = `%PDF ${name}`) => new File([bytes], name);

/** Returns Ann's and Ben's first tabs, each with a view of the other. With `hasStarted`, each has posted once. */
export async function twoMembers({ seed = 1, hasStarted = true, place = "page", user } = {}) {
  const world = new World({ seed, asksAboutNewDevices: false }, { checkers: {} });
  seedCipher();
  world.retire = (address) => world.registry.retire(address);
  const pass = (ms = SOON_MS) => world.pass(ms);

  /** Lets simulated time pass until `work` has settled, and for a while afterwards. */
  async function done(work) {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    for (let steps = 0; !isSettled; steps++) {
      assert.ok(steps < 1_000, "the call never settled");
      await pass(100);
    }
    await pass();
    return work;
  }

  function openTab(engine, other, options) {
    const process = new Process(engine, { place, ...options });
    const { endpoint } = process;
    const view = conversation(endpoint, other.address);
    const list = conversations(endpoint);
    for (const live of [view, list]) live.subscribe(() => undefined);
    const rows = () => view.get().rows.slice(hasStarted ? 2 : 0);
    return {
      ...{ engine, process, endpoint, view, rows, internals: internalsOf(endpoint) },
      summary: () => list.get().conversations.find(({ address }) => address === view.address),
      send: (content, sendOptions) => done(view.send(content, sendOptions)),
      /** Returns each row's text, and its state in the outbox or else its status. */
      states: () => rows().map(({ content, outbox, status }) => `${content[0].text ?? ""}: ${outbox?.state ?? status}`),
      /** Opens another tab of the same device. */
      another: (more) => done(openTab(engine, other, more)),
      reload: (more) => (process.crash(), done(openTab(engine, other, more))),
    };
  }

  const engines = [new Engine(world, createIdentity("ann", user)), new Engine(world, createIdentity("ben"))];
  const ann = openTab(...engines);
  const ben = openTab(...engines.toReversed());
  await pass();
  for (const member of hasStarted ? [ann, ben] : []) await member.send("hello");
  return { world, bucket: world.files, ann, ben, pass, done, openTab };
}
