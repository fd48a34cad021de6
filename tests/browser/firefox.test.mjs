// Tests the package in Firefox.

import { describe } from "node:test";
import { startFirefox } from "../support/engines/puppeteer.mjs";
import { setUpEngineSuite } from "../support/engines/suite.mjs";

describe("in Firefox", () => {
  const { testMainPaths, testLinks, testLongChat } = setUpEngineSuite(startFirefox);
  testMainPaths();
  testLinks();
  testLongChat();
});
