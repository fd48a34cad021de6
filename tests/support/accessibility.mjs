// Checks the accessibility of a page with axe-core.

/** @import { Page } from "playwright-core" */
import assert from "node:assert/strict";
import fs from "node:fs";

/**
 * The source of axe-core. Every page has to parse it, so this is the minified build, which is less than half the size.
 */
const AXE = fs.readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8");

const RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];

/**
 * Asserts that the page, in its current state, meets WCAG 2.2 AA and is no wider than its window. `except` lists axe
 * rules to ignore, and `only` lists the rules or tags to run.
 * @param {Page} page @param {{ except?: string[], only?: string[] }} [options]
 */
export async function assertAccessible(page, { except = [], only = RULES } = {}) {
  // Evaluate the source directly, because the page's content security policy would block a script element.
  await page.evaluate(`if (!globalThis.axe) { ${AXE}\n}`);
  // Return only the violations, because the rest of axe's report is large and slow to copy out of the page.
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
 * Checks the page's accessibility in the dark theme and then in the light theme. The themes differ only in colours, so
 * rules that do not depend on colour run only once.
 * @param {Page} page
 */
export async function assertAccessibleInBothThemes(page) {
  await page.emulateMedia({ colorScheme: "dark" });
  await assertAccessible(page, { only: ["color-contrast", "link-in-text-block"] });
  await page.emulateMedia({ colorScheme: "light" });
  await assertAccessible(page);
}
