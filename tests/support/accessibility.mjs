// Checks a page with axe-core.

/** @import { Page } from "playwright-core" */
import assert from "node:assert/strict";
import fs from "node:fs";

/** Each page parses this script, and the minified one has less than half the size. */
const AXE = fs.readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");

const RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];

/**
 * Fails if the page, as it is now, breaks a rule of WCAG 2.2 AA or is wider than its window. `except` names axe rules
 * to ignore. `only` names the rules or tags to run.
 * @param {Page} page @param {{ except?: string[], only?: string[] }} [options]
 */
export async function assertAccessible(page, { except = [], only = RULES } = {}) {
  // The page's content security policy would refuse a script element.
  await page.evaluate(`if (!globalThis.axe) { ${AXE}\n}`);
  // The rest of axe's report is large, and costly to copy out of the page.
  const violations = await page.evaluate(
    async (runOnly) => (await window.axe.run({ runOnly, resultTypes: ["violations"] })).violations,
    only,
  );
  const broken = violations.filter(({ id }) => !except.includes(id));
  assert.deepEqual(
    broken.flatMap(({ id, nodes }) => nodes.map((node) => `${id} at ${node.target}: ${node.failureSummary}`)),
    [],
  );
  const excess = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.equal(excess, 0, `${page.url()} scrolls sideways`);
}

/**
 * Checks the page in the dark theme and then in the light one. They differ only in colours, so the other rules run
 * once.
 * @param {Page} page
 */
export async function assertAccessibleInBothThemes(page) {
  await page.emulateMedia({ colorScheme: "dark" });
  await assertAccessible(page, { only: ["color-contrast", "link-in-text-block"] });
  await page.emulateMedia({ colorScheme: "light" });
  await assertAccessible(page);
}
