// Tests that a page's logger receives the log lines of the worker or other tab that runs its endpoint.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { registerAgent } from "../support/agents.mjs";
import { attackAsMember } from "../support/attacks/write_junk.mjs";
import { RecordingLogger } from "../support/log.mjs";
import { lookUp } from "../support/private_topics.mjs";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";

describe("logging in a browser", () => {
  const suite = inBrowser();
  const { tab, send } = tabHelpers(suite);
  const program = programOpener(suite);

  async function openWithConsole(context) {
    const page = await tab(context);
    const log = new RecordingLogger();
    page.on("console", (line) => log.lines.push(line.text()));
    await page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      window.endpoint = await Endpoint.open({
        url: location.origin,
        name: "ann",
        worker: "dedicated",
        logger: console,
      });
    });
    return { page, log };
  }

  test("each tab receives each engine log line once, and logging continues after the owning tab closes", async () => {
    const { url } = suite.deployment;
    const context = await suite.browser.newContext();
    const first = await openWithConsole(context);
    const second = await openWithConsole(context);
    const agent = await registerAgent(url, "mallory");
    const victim = await lookUp(url, "ann");
    await program("ben");
    await first.page.evaluate(() => window.endpoint.accept("agent:mallory"));
    const IGNORED = /^conclave\[ann\] message ignored conversation=agent:mallory/;

    await attackAsMember({ url, agent, victim, count: 1 });
    await second.log.line(IGNORED);
    await send(second.page, "agent:ben", "hello");
    for (const { log } of [first, second]) {
      await log.line(/own post certified conversation=agent:ben/);
      assert.equal(log.lines.filter((line) => IGNORED.test(line)).length, 1);
    }

    await first.page.close();
    second.log.lines.length = 0;
    await attackAsMember({ url, agent, victim, count: 1 });
    await second.log.line(IGNORED);
  });
});
