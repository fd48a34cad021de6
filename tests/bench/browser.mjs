// `cargo xtask bench browser`: what a person's page costs in Chromium. docs/benchmarks.md explains the rows.

import { Machine, RUNTIMES } from "../support/machine.mjs";
import { missed } from "./browser/missed.mjs";
import { post } from "./browser/post.mjs";
import { ReadersBrowser } from "./browser/readers_browser.mjs";
import { large, start } from "./browser/start.mjs";
import { chosenParts } from "./support/figures.mjs";
import { RAISED_LIMITS } from "./support/load.mjs";

const PARTS = { start, large, missed, post };

const machine = new Machine(RUNTIMES.Node);
await machine.start(RAISED_LIMITS);
try {
  for (const name of chosenParts(Object.keys(PARTS))) {
    await using browser = await ReadersBrowser.launch(machine.url);
    await PARTS[name](browser, machine);
    await machine.stopChildren();
  }
} finally {
  await machine.stop();
}
