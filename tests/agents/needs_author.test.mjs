// Checks a row's `needsAuthor` against what real engines certify after the author has gone offline, and checks what the
// UI components display in the meantime.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { Window } from "happy-dom";
import { createElement } from "react";
import { createRoot } from "react-dom/client";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Chat, ConclaveProvider, ConversationList } from "../../target/client-package/dist/react.js";
import { CALLS_OVER_HTTP, Deployment, temporaryFolder } from "../support/deployment.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const folder = temporaryFolder();
let deployment;
let groups = 0;

before(async () => {
  deployment = await Deployment.start({ shards: 1, variables: CALLS_OVER_HTTP });
  const window = new Window();
  Object.assign(globalThis, { window, document: window.document, innerWidth: 0, innerHeight: 0 });
});
after(() => deployment?.stop().finally(() => folder.remove()));

const open = (name, options) =>
  Endpoint.open({ url: deployment.url, name, store: path.join(folder.path, `${name}.db`), ...options });

/**
 * Returns `names` sorted by member id. The order is read from the certificate of a larger group, which lists its
 * signers by id.
 */
async function sortedById(names) {
  await using outsider = await open(`outsider-${groups}`);
  await outsider.send(`group:${names}`, "hello");
  const [{ actionSigners }] = (await outsider.history(`group:${names}`)).entries;
  return actionSigners.flatMap(({ agent }) => names.filter((name) => agent === `agent:${name}`));
}

/**
 * Creates a group whose members come online one at a time, so that results do not depend on races. In a group without a
 * history, only the first two of the returned `names` can compute the group's secret.
 */
async function groupOf(size, hasHistory = true) {
  groups += 1;
  let names = ["ann", "ben", "cem", "dan"].slice(0, size).map((name) => `${name}-${groups}`);
  const address = `group:${names}`;
  const all = await Promise.all(names.map((name) => open(name)));
  if (hasHistory) {
    await all[0].send(address, "first");
    for (const one of all) await until("the first post", async () => (await one.history(address)).total === 1);
  } else names = await sortedById(names);
  // `settled` waits only a limited time for a stranger.
  for (const one of all) for (const other of all) if (one !== other) await one.accept(other.address);
  await Promise.all(all.map((one) => one.close()));

  /**
   * Opens a member's endpoint, sends `texts`, waits until it settles and closes it. Resolves with the member's final
   * rows.
   */
  async function visit(name, ...texts) {
    await using endpoint = await open(name);
    const view = conversation(endpoint, address);
    for (const text of texts) await view.send(text);
    await endpoint
      .settled({ quietMs: 0, signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) })
      .catch(({ code }) => assert.equal(code, "delivery-pending"));
    return (await view.load()).rows.slice(hasHistory ? 1 : 0);
  }

  /**
   * Brings every member except `away` online in turn, until a round changes nothing. Resolves with the last member's
   * rows.
   */
  async function goOnWithout(...away) {
    for (let last; ; ) {
      const round = [];
      for (const name of names) if (!away.includes(name)) round.push(await visit(name));
      const state = JSON.stringify(
        round.flat().map(({ status, progress }) => [status, progress?.signedBy.length, progress?.storedBy.length]),
      );
      if (state === last) return round.at(-1);
      last = state;
    }
  }
  return { names, address, visit, goOnWithout };
}

/**
 * Renders a member's chat and conversation list, and waits until the text at each selector in `expected` matches its
 * pattern.
 */
async function assertSays(name, address, expected) {
  await using endpoint = await open(name);
  const page = document.createElement("div");
  const app = createRoot(page);
  const props = { address, locale: "en-GB", labels: { displayName: (party) => /:(\w+)/.exec(party)[1] } };
  app.render(
    createElement(ConclaveProvider, { endpoint }, createElement(Chat, props), createElement(ConversationList, props)),
  );
  const textOf = (selector) => Array.from(page.querySelectorAll(selector), (one) => one.textContent).join(" | ");
  try {
    for (const [selector, text] of Object.entries(expected)) await until(`${text}`, () => text.test(textOf(selector)));
  } finally {
    app.unmount();
  }
}

test("the chat asks the author of a queued post to come back, and shows others whom it is waiting for", async () => {
  const { names, address, visit, goOnWithout } = await groupOf(4);
  const [ann, ben] = names;
  await visit(ann, "greeting", "bid");
  await assertSays(ann, address, {
    ".conclave-notice":
      /^Waiting for ben, cem and dan \(since [^|]* You will need to be online again for your last 2 posts [^|]*$/,
    ".conclave-outcome": /^Certified \| Sent, not certified \| Sent, not certified$/,
    ".conclave-summary-time": /^Come back to finish sending$/,
  });
  await goOnWithout(ann);
  await assertSays(ben, address, {
    ".conclave-notice": /^([^|]* set it aside[^|]* \| )?Waiting for ann\b[^|]*$/,
    ".conclave-outcome": /^Certified \| Certified \| Sent, not certified$/,
  });
});

test("a post keeps needsAuthor while its author's vote is stored but not published", async () => {
  const { names, address, visit } = await groupOf(3);
  const [ann, ...others] = names;
  await visit(ann, "bid");
  for (const name of others) await visit(name);
  const held = Promise.withResolvers();
  await using author = await open(ann, {
    async fetch(url, init) {
      if (`${url}`.endsWith("/Publish")) await held.promise;
      return fetch(url, init);
    },
  });
  const bid = async () => (await conversation(author, address).load()).rows[1];
  await until("the author's vote", async () => (await bid()).progress.stage === "stored");
  assert.equal((await bid()).needsAuthor, true);
  held.resolve();
  await until("the vote to be published", async () => !(await bid()).needsAuthor);
  assert.equal((await bid()).status, "sent");
});

// `needing` lists the posts for which the author has not voted. `rival` is a member who posts before the author does.
// If there are `signers`, they come online after the author, who then comes online once more. The member `absent` never
// comes online again.
for (const [kind, { size, hasHistory, author = 0, rival, signers = [], absent, needing }] of Object.entries({
  "only the author has signed, in a pair": { size: 2, needing: ["greeting", "bid"] },
  "only the author has signed, in a group of three": { size: 3, needing: ["greeting", "bid"] },
  "the author has also voted, in a group of three": { size: 3, signers: [1, 2], needing: ["bid"] },
  "only the author has signed, in a group of four": { size: 4, absent: 3, needing: ["greeting", "bid"] },
  "the author has also voted, in a group of four": { size: 4, signers: [1, 2], absent: 3, needing: ["bid"] },
  "another member posted first, in a group of four": { size: 4, rival: 1, needing: ["greeting", "bid"] },
  "the author starts a group of four": { size: 4, hasHistory: false, absent: 3, needing: ["greeting", "bid"] },
  "the author starts a group of four without knowing its secret": {
    size: 4,
    hasHistory: false,
    author: 3,
    needing: ["greeting", "bid"],
  },
}))
  test(`needsAuthor is set on the posts that the others may be unable to certify: ${kind}`, async () => {
    const texts = ["greeting", "bid"];
    const { names, visit, goOnWithout } = await groupOf(size, hasHistory);
    if (rival !== undefined) await visit(names[rival], "earlier");
    let left = await visit(names[author], ...texts);
    for (const signer of signers) await visit(names[signer]);
    if (signers.length > 0) left = await visit(names[author]);
    const warned = left.flatMap(({ text, mine, needsAuthor }) => (mine && needsAuthor ? text : []));
    const later = await goOnWithout(names[author], names[absent]);
    const uncertified = texts.filter((text) => later.find((row) => row.text === text)?.status !== "certified");
    assert.deepEqual({ warned, uncertified }, { warned: needing, uncertified: needing });
  });
