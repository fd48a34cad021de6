// Tests the package in Firefox.

import { describe } from "node:test";
import { startFirefox } from "../support/engines/puppeteer.mjs";
import { inEngine } from "../support/engines/suite.mjs";

describe("in Firefox", () => {
  const { testMainPaths, testLinks } = inEngine(startFirefox);
  testMainPaths();
  testLinks();
});
