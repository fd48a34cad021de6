// Counts the elements whose style Chromium recalculates. Unlike the time that this takes, the count is the same on
// every machine.

/** @import { Browser } from "playwright-core" */

/**
 * Runs `work`, and returns how many elements were restyled meanwhile in all pages of `browser`. An element counts each
 * time.
 * @param {Browser} browser @param {() => Promise<unknown>} work
 */
export async function countRestyled(browser, work) {
  await browser.startTracing(undefined, { categories: ["devtools.timeline"] });
  let trace;
  try {
    await work();
  } finally {
    trace = await browser.stopTracing();
  }
  /** @type {{ name: string, args: { elementCount?: number } }[]} */
  const events = JSON.parse(trace.toString()).traceEvents;
  const restyles = events.filter(({ name }) => name === "UpdateLayoutTree");
  const count = restyles.reduce((sum, { args }) => sum + (args.elementCount ?? 0), 0);
  if (count === 0) throw new Error("the trace shows no restyled element; Chromium may have renamed `UpdateLayoutTree`");
  return count;
}
