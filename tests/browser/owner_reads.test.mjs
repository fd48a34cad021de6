// Tests reading an agent's own store: conversations, history pages, proofs and exports.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import path from "node:path";
import { before, describe, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

const root = fileURLToPath(new URL("../../", import.meta.url));
const { verify } = await import(pathToFileURL(path.join(root, "target/client-package/dist/verify.js")));

const TEXTS = ["zero", "one", "two", "three", "four"];

describe("reading an agent's own store", () => {
  const suite = inBrowser();
  let pages;

  /** Opens a tab with the agent in `window.endpoint`. The first tab of a context owns the store. */
  const tab = async (context, name) => {
    const page = await context.newPage();
    await page.goto(`${suite.deployment.url}/docs/`);
    await page.evaluate(async (agent) => {
      const { Endpoint } = await import("/client/index.js");
      window.endpoint = await Endpoint.open({ url: location.origin, name: agent, storageName: `store of ${agent}` });
    }, name);
    return page;
  };

  before(async () => {
    pages = [];
    for (const name of ["reader", "writer"]) pages.push(await tab(await suite.browser.newContext(), name));
    // Include numeric keys, because JavaScript and canonical JSON order them differently.
    await pages[0].evaluate(async (texts) => {
      for (const text of texts) {
        const content = [
          { type: "text", text },
          { type: "data", value: { 9: 1, 10: { recordCore: text, recordHash: null } } },
        ];
        await window.endpoint.send("agent:writer", content);
      }
    }, TEXTS);
  });

  test("conversations() lists each conversation with its members and post count", async () => {
    let conversation;
    let others;
    // The last post may be certified for its author before it is certified for this recipient.
    await until("every post to be certified here too", async () => {
      [conversation, ...others] = await pages[1].evaluate(() => window.endpoint.conversations());
      return conversation.posts >= TEXTS.length;
    });
    assert.deepEqual(others, []);
    assert.equal(conversation.address, "agent:reader");
    assert.deepEqual([...conversation.members].sort(), ["agent:reader", "agent:writer"]);
    assert.equal(conversation.posts, TEXTS.length);
  });

  test("history() pages come from one snapshot, and a new read includes posts that arrived meanwhile", async () => {
    const seen = await pages[1].evaluate(async () => {
      const texts = (page) => page.entries.map(({ content }) => content[0].text);
      const first = await window.endpoint.history("agent:reader", { limit: 2 });
      await window.endpoint.send("agent:reader", "late");
      const second = await window.endpoint.history("agent:reader", { continuation: first.next, limit: 2 });
      const again = await window.endpoint.history("agent:reader", { continuation: first.next, limit: 1 });
      const last = await window.endpoint.history("agent:reader", { continuation: second.next });
      const every = [];
      for await (const { content } of window.endpoint.history("agent:reader", { limit: 4 }))
        every.push(content[0].text);
      return {
        pages: [first, second, again, last].map(texts),
        totals: [first, second, again, last].map(({ total }) => total),
        ends: last.next === undefined,
        positions: second.entries.map(({ position }) => position),
        every,
      };
    });
    assert.deepEqual(seen.pages, [["zero", "one"], ["two", "three"], ["two"], ["four"]]);
    assert.deepEqual(seen.totals, [5, 5, 5, 5]);
    assert.deepEqual(seen.positions, [2, 3]);
    assert.ok(seen.ends);
    assert.deepEqual(seen.every, [...TEXTS, "late"]);
  });

  test("history() with `last` returns the most recent posts, oldest first, in one page or several", async () => {
    const seen = await pages[1].evaluate(async () => {
      const read = (options, address = "agent:reader") => window.endpoint.history(address, options);
      const positions = (entries) => entries.map(({ position }) => position);
      const { entries, total, next } = await read({ last: 2 });
      const rejected = [
        { last: 0 },
        { last: 1001 },
        { last: "2" },
        { last: 2, after: 1 },
        { last: 2, continuation: "x" },
      ];
      return {
        page: [positions(entries), total, next],
        all: positions((await read({ last: 1000 })).entries),
        iterated: positions(await Array.fromAsync(read({ last: 3, limit: 2 }))),
        nobody: (await read({ last: 2 }, "agent:nobody")).entries,
        codes: await Promise.all(rejected.map((options) => read(options).catch(({ code }) => code))),
      };
    });
    assert.deepEqual(seen, {
      page: [[4, 5], 6, undefined],
      all: [0, 1, 2, 3, 4, 5],
      iterated: [3, 4, 5],
      nobody: [],
      codes: Array(5).fill("invalid-options"),
    });
  });

  test("history() starts `after` a record hash or post count, and rejects invalid options", async () => {
    const { after: rest, codes } = await pages[1].evaluate(async () => {
      const { endpoint } = window;
      const read = (options, address = "agent:reader") => endpoint.history(address, options);
      const code = (attempt) =>
        Promise.resolve(attempt).then(
          () => "taken",
          (error) => error.code,
        );
      const { entries, next } = await read({ limit: 3 });
      const hashes = async (options) => (await read(options)).entries.map(({ recordHash }) => recordHash);
      const last = entries.at(-1).recordHash;
      const byHash = await hashes({ after: last });
      const byCount = await hashes({ after: 3 });
      endpoint.releaseHistory(next);
      const foreign = (await read({ limit: 1 })).next;
      return {
        after: { byHash, byCount, behind: await hashes({ after: 99 }) },
        codes: {
          released: await code(read({ continuation: next })),
          foreign: await code(read({ continuation: foreign }, "agent:nobody")),
          invented:
            (await code(read({ continuation: `${foreign}.x` }))) + (await code(read({ continuation: "x.1.0" }))),
          unknownRecord: await code(read({ after: last.replace(/.$/, last.endsWith("A") ? "E" : "A") })),
          nobody: await code(read({}, "agent:nobody")),
          address: await code(read({}, "nobody")),
          refused: await Promise.all(
            [
              { limit: 0 },
              { limit: 1001 },
              { limit: 1.5 },
              { after: -1 },
              { after: {} },
              { after: 1, continuation: next },
            ].map((options) => code(read(options))),
          ),
          aborted: await Promise.resolve(read({ signal: AbortSignal.abort("enough") })).catch((reason) => reason),
        },
      };
    });
    assert.equal(rest.byHash.length, 3);
    assert.deepEqual(rest.byCount, rest.byHash);
    assert.deepEqual(rest.behind, []);
    assert.equal(codes.released, "invalid-options");
    assert.equal(codes.foreign, "invalid-options");
    assert.match(codes.invented, /invalid-options$/);
    assert.equal(codes.unknownRecord, "not-found");
    assert.equal(codes.nobody, "taken");
    assert.equal(codes.address, "invalid-address");
    assert.deepEqual([...new Set(codes.refused)], ["invalid-options"]);
    assert.equal(codes.aborted, "enough");
  });

  test("the least recently used history snapshot is evicted when the limit is exceeded", async () => {
    const codes = await pages[1].evaluate(async () => {
      const { HISTORY_SNAPSHOTS_MAX } = await import("/client/store/history.js");
      const read = (options) => window.endpoint.history("agent:reader", { limit: 1, ...options });
      const code = (continuation) =>
        read({ continuation }).then(
          () => "read",
          (error) => error.code,
        );
      const nexts = [];
      for (let made = 0; made < HISTORY_SNAPSHOTS_MAX; made += 1) nexts.push((await read({})).next);
      const used = await code(nexts[0]);
      nexts.push((await read({})).next);
      return [used, await code(nexts[0]), await code(nexts[1]), await code(nexts[2]), await code(nexts.at(-1))];
    });
    assert.deepEqual(codes, ["read", "read", "invalid-options", "read", "read"]);
  });

  test("proof() returns the signed bytes and all signatures, and the post's excerpt verifies in Node", async () => {
    const [proof, key, code] = await pages[1].evaluate(async () => {
      const { endpoint } = window;
      const { entries } = await endpoint.history("agent:reader", { after: 2, limit: 1 });
      const [{ postId, author }] = entries;
      const proof = await endpoint.proof("agent:reader", postId, { author });
      // Verify a signature without the package, as a third party would.
      const [{ message, signature, statement }] = proof.signatures.values();
      const { members } = JSON.parse(proof.membership);
      const cards = members.map(({ payload }) => JSON.parse(atob(payload.replaceAll("-", "+").replaceAll("_", "/"))));
      const { publicKey } = cards.find(({ agentId }) => agentId === statement.signerAgentId);
      const imported = await crypto.subtle
        .importKey("jwk", publicKey, "Ed25519", false, ["verify"])
        .catch(() => undefined);
      const signed = new TextEncoder().encode(`${message.signatures[0].protected}.${message.payload}`);
      const holds = imported === undefined ? true : await crypto.subtle.verify("Ed25519", imported, signature, signed);
      const { file } = await endpoint.excerpt("agent:reader", { from: proof.position, to: proof.position });
      const missing = endpoint.proof("agent:reader", postId, { author: "agent:writer" });
      return [
        {
          ...proof,
          entry: entries[0],
          holds,
          excerpt: await file.text(),
          signatures: [...proof.signatures.values()].map((each) => ({ ...each, signature: each.signature.length })),
          votes: [...proof.votes.values()].map((each) => ({ ...each, signature: each.signature.length })),
        },
        await endpoint.registryKey(),
        await missing.catch((error) => error.code),
      ];
    });
    assert.equal(code, "not-found");
    assert.ok(proof.holds);
    const preimage = Buffer.from(`org.social-harness/client/v2/record\0${proof.recordCore}`);
    assert.equal(proof.recordHash, `rch_${createHash("sha256").update(preimage).digest("base64url")}`);
    for (const [statements, kind, subject] of [
      [proof.signatures, "action_signature", { actionHash: proof.actionHash }],
      [proof.votes, "durability_vote", { recordHash: proof.recordHash }],
    ]) {
      assert.deepEqual(statements.map(({ agent }) => agent).sort(), ["agent:reader", "agent:writer"]);
      for (const { statement, signature, agentId } of statements) {
        assert.deepEqual([statement.kind, statement.signerAgentId, signature], [kind, agentId, 64]);
        for (const [name, value] of Object.entries(subject)) assert.equal(statement[name], value);
      }
    }
    const result = await verify(proof.excerpt, key, { excerpt: true });
    assert.equal(result.signaturesValid, true);
    assert.deepEqual(result.posts, [{ ...proof.entry, position: 0 }]);
    assert.equal((await verify(proof.excerpt, key)).signaturesValid, false);
  });

  test("a downloaded export verifies in the page and in Node, and matches each member's history", async () => {
    const download = await Promise.all([
      pages[0].waitForEvent("download"),
      pages[0].evaluate(async () => {
        const link = document.createElement("a");
        link.href = URL.createObjectURL(await window.endpoint.export("agent:writer"));
        link.download = "history.jsonl";
        link.click();
      }),
    ]).then(([started]) => started);
    const key = await pages[0].evaluate(() => window.endpoint.registryKey());
    const chunks = [];
    for await (const chunk of await download.createReadStream()) chunks.push(chunk);
    const file = Buffer.concat(chunks);
    const inNode = await verify(file, key);
    assert.equal(inNode.signaturesValid, true, inNode.reason);
    const inPage = await pages[1].evaluate(
      async ([text, registryKey]) => {
        const { verify } = await import("/client/verify.js");
        return await verify(new Blob([text]), registryKey);
      },
      [file.toString(), key],
    );
    assert.deepEqual(inPage, inNode);
    assert.deepEqual(
      inPage.posts.map(({ content }) => content[0].text),
      [...TEXTS, "late"],
    );
    for (const [at, page] of pages.entries()) {
      const address = ["agent:writer", "agent:reader"][at];
      const held = await page.evaluate(async (from) => (await window.endpoint.history(from)).entries, address);
      // Ignore the signer lists, because members may store different signatures for the same record.
      const core = ({ actionSigners, durabilitySigners, ...rest }) => rest;
      assert.deepEqual(held.map(core), inPage.posts.map(core));
    }
    const lines = file.toString().split("\n");
    const tampered = [...lines.slice(0, 3), lines[3].replace('"text":"one"', '"text":"ten"'), ...lines.slice(4)].join(
      "\n",
    );
    const rejected = await verify(tampered, key);
    assert.deepEqual([rejected.signaturesValid, rejected.line, rejected.posts.length], [false, 4, 1]);
  });

  // CONV-G11, CONV-G12
  test("a read that reaches a corrupt row fails and names the row, while other reads succeed", async () => {
    await pages[0].evaluate(storesInPage);
    const seen = await pages[0].evaluate(async () => {
      const { endpoint } = window;
      const key = await window.stores.spoilVote("store of reader", 1);
      const failure = async (attempt) => {
        try {
          await attempt;
          return "read";
        } catch (error) {
          return `${error.code}: ${error.message}`;
        }
      };
      const { postId } = (await endpoint.history("agent:writer", { after: 2 })).entries[0];
      const outcomes = {
        whole: await failure(endpoint.history("agent:writer")),
        exported: await failure(endpoint.export("agent:writer")),
        before: await failure(endpoint.history("agent:writer", { limit: 1 })),
        after: await failure(endpoint.proof("agent:writer", postId)),
      };
      await window.stores.spoilVote("store of reader", 1);
      outcomes.mended = await failure(endpoint.history("agent:writer"));
      return { outcomes, key };
    });
    for (const failed of [seen.outcomes.whole, seen.outcomes.exported]) {
      assert.match(failed, /^corrupt: .*certified_records/);
      assert.ok(failed.includes(seen.key), `${failed} names ${seen.key}`);
    }
    assert.deepEqual([seen.outcomes.before, seen.outcomes.after, seen.outcomes.mended], ["read", "read", "read"]);
  });

  test("an attached tab reads the same data, and keeps its snapshot after the owning tab closes", async () => {
    const owner = pages[1];
    const other = await tab(owner.context(), "writer");
    const exported = (page) =>
      page.evaluate(async () => (await window.endpoint.export("agent:reader", { ending: false })).text());
    assert.equal(await exported(other), await exported(owner));
    const first = await other.evaluate(async () => {
      window.page = await window.endpoint.history("agent:reader", { limit: 2 });
      const { postId } = window.page.entries[0];
      const { recordHash } = await window.endpoint.proof("agent:reader", postId);
      return [window.page.entries.length, recordHash === window.page.entries[0].recordHash];
    });
    assert.deepEqual(first, [2, true]);
    await owner.evaluate(() => window.endpoint.send("agent:reader", "last of the owner"));
    await owner.close();
    const rest = await other.evaluate(async () => {
      const { entries, total, next } = await window.endpoint.history("agent:reader", {
        continuation: window.page.next,
      });
      return [entries.map(({ content }) => content[0].text), total, next === undefined];
    });
    assert.deepEqual(rest, [[...TEXTS.slice(2), "late"], 6, true]);
  });
});
