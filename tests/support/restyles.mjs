// Counts the elements whose style Chromium recalculates. Unlike a timing measurement, the count is the same on every
// machine.

/** @import { Browser } from "playwright-core" */

/**
 * Runs `work`, and returns how many elements were restyled during it across all pages of `browser`. An element is
 * counted every time it is restyled.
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
