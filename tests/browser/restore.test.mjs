// Tests that conversations continue after the operator restores a backup that lacks their latest posts.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { EndpointPage } from "../support/endpoints.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

describe("a restore from a backup", () => {
  const options = { shards: 4, variables: OPERATOR };
  const suite = inBrowser(options);
  const backup = temporaryFolder();
  let page;

  /** Sends a post, and waits until both histories have grown by exactly that post. */
  async function say(author, other, text) {
    const earlier = await page.history(author, `agent:${other}`);
    await page.send(author, `agent:${other}`, text);
    const [own, theirs] = await until(
      `"${text}" to be certified`,
      async () => {
        const both = [await page.history(author, `agent:${other}`), await page.history(other, `agent:${author}`)];
        return both.every((history) => history.length > earlier.length) && both;
      },
      2 * DEFAULT_DEADLINE_MS,
    );
    assert.deepEqual(own, theirs);
    assert.deepEqual(own.slice(0, -1), earlier);
  }

  before(async () => {
    page = await EndpointPage.open(suite.browser, suite.deployment.url);
    await page.join("alice", "bob", "carol");
    await say("alice", "bob", "in the backup");
    await operate(suite.deployment.url, "backup", backup.path);
    await say("bob", "alice", "not in the backup");
    await say("alice", "carol", "a conversation that is not in the backup");
  });
  after(() => backup.remove());

  // CONV-J01, CONV-J06
  test("conversations in an open page continue after a restore, and keep posts missing from the backup", async () => {
    await operate(suite.deployment.url, "restore", backup.path);
    await say("alice", "bob", "after the restore");
    await say("carol", "alice", "also after the restore");
  });

  // CONV-J01, CONV-J06
  test("members resume and start conversations after a backup is restored to an empty deployment", async () => {
    const { port } = new URL(suite.deployment.url);
    await page.leave();
    await suite.deployment.stop();
    suite.deployment = await Deployment.start({ ...options, port });
    await operate(suite.deployment.url, "restore", backup.path);
    await page.join("alice", "bob", "carol");
    await say("bob", "alice", "on the new deployment");
    await say("bob", "carol", "a new conversation");
  });
});
