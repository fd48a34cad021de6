// Tests a chat with many posts in Chromium. `firefox.test.mjs` and `webkit.test.mjs` run the same tests.

import { describe } from "node:test";
import { startChromium } from "../support/engines/puppeteer.mjs";
import { setUpEngineSuite } from "../support/engines/suite.mjs";

describe("in Chromium", () => setUpEngineSuite(startChromium).testLongChat());
