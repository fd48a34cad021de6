// Compares a row's `needsAuthor` with what real engines certify after its author has left, and draws what the pages say
// meanwhile.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { Window } from "happy-dom";
import { createElement } from "react";
import { createRoot } from "react-dom/client";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Chat, ConclaveProvider, ConversationList } from "../../target/client-package/dist/react.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const folder = temporaryFolder();
let deployment;
let groups = 0;

before(async () => {
  deployment = await Deployment.start({ shards: 1 });
  const window = new Window();
  Object.assign(globalThis, { window, document: window.document, innerWidth: 0, innerHeight: 0 });
});
after(() => deployment?.stop().finally(() => folder.remove()));

const open = (name) => Endpoint.open({ url: deployment.url, name, store: path.join(folder.path, `${name}.db`) });

/** The certificate of a larger group has the members in the order of their ids. */
async function sortedById(names) {
  await using outsider = await open(`outsider-${groups}`);
  await outsider.send(`group:${names}`, "hello");
  const [{ actionSigners }] = (await outsider.history(`group:${names}`)).entries;
  return actionSigners.flatMap(({ agent }) => names.filter((name) => agent === `agent:${name}`));
}

/**
 * Members that are online only one at a time, so that no race decides anything. In a group without a history, only the
 * first two `names` can compute its secret.
 */
async function groupOf(size, hasHistory = true) {
  groups += 1;
  let names = ["ann", "ben", "cem", "dan"].slice(0, size).map((name) => `${name}-${groups}`);
  const address = `group:${names}`;
  const all = await Promise.all(names.map(open));
  if (hasHistory) {
    await all[0].send(address, "first");
    for (const one of all) await until("the first post", async () => (await one.history(address)).total === 1);
  } else names = await sortedById(names);
  // `settled` waits only a limited time for a stranger.
  for (const one of all) for (const other of all) if (one !== other) await one.accept(other.address);
  await Promise.all(all.map((one) => one.close()));

  /** Resolves with the rows that the member has when it leaves. */
  async function visit(name, ...texts) {
    await using endpoint = await open(name);
    const view = conversation(endpoint, address);
    for (const text of texts) await view.send(text);
    await endpoint
      .settled({ quietMs: 0, signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) })
      .catch(({ code }) => assert.equal(code, "delivery-pending"));
    return (await view.load()).rows.slice(hasHistory ? 1 : 0);
  }

  /** Lets all others visit until that changes nothing. Resolves with the rows of the last one. */
  async function goOnWithout(author) {
    for (let last; ; ) {
      const round = [];
      for (const name of names) if (name !== author) round.push(await visit(name));
      const state = JSON.stringify(
        round.flat().map(({ status, progress }) => [status, progress?.signedBy.length, progress?.storedBy.length]),
      );
      if (state === last) return round.at(-1);
      last = state;
    }
  }
  return { names, address, visit, goOnWithout };
}

/** Asserts what the chat and the list of a member come to say. */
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

test("a bid behind a greeting says that it needs its author, and the others read that it waits for her", async () => {
  const { names, address, visit, goOnWithout } = await groupOf(4);
  const [ann, ben] = names;
  await visit(ann, "greeting", "bid");
  await assertSays(ann, address, {
    ".conclave-notice":
      /^Waiting for ben, cem and dan \(since [^|]* You will need to be online again for your last post [^|]*$/,
    ".conclave-outcome": /^Certified \| Sent, not certified \| Sent, not certified$/,
    ".conclave-summary-time": /^Come back to finish sending$/,
  });
  await goOnWithout(ann);
  await assertSays(ben, address, {
    ".conclave-notice": /^Waiting for ann\b[^|]*$/,
    ".conclave-outcome": /^Certified \| Certified \| Sent, not certified$/,
  });
});

// `needing` has the texts that need their author. A `rival` has written before her, and she visits again after the
// `signers`.
for (const [kind, { size, hasHistory, author = 0, rival, signers = [], needing }] of Object.entries({
  "one of two has signed": { size: 2, needing: ["greeting", "bid"] },
  "one of three has signed": { size: 3, needing: ["greeting", "bid"] },
  "one of three has voted too": { size: 3, signers: [1, 2], needing: ["bid"] },
  "one of four has lost the position": { size: 4, rival: 1, needing: ["greeting", "bid"] },
  "one of four begins": { size: 4, hasHistory: false, needing: ["bid"] },
  "one of four begins without the secret": { size: 4, hasHistory: false, author: 3, needing: ["greeting", "bid"] },
}))
  test(`the others certify exactly the posts that do not need their author: ${kind}`, async () => {
    const texts = ["greeting", "bid"];
    const { names, visit, goOnWithout } = await groupOf(size, hasHistory);
    if (rival !== undefined) await visit(names[rival], "earlier");
    let left = await visit(names[author], ...texts);
    for (const signer of signers) await visit(names[signer]);
    if (signers.length > 0) left = await visit(names[author]);
    const warned = left.flatMap(({ text, needsAuthor }) => (needsAuthor ? text : []));
    const later = await goOnWithout(names[author]);
    const uncertified = texts.filter((text) => later.find((row) => row.text === text)?.status !== "certified");
    assert.deepEqual({ warned, uncertified }, { warned: needing, uncertified: needing });
  });
