// Checks that a member on this build and a member on another release can talk to each other, through a backend on
// either one.
//
//     cargo xtask release --for-tests
//     node tests/release/compatibility.mjs FOLDER
//
// FOLDER contains the other release's `.tgz` files. This is a step of preparing a version (docs/releases.md). The
// file's name lacks `.test` so that CI does not run it.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Member } from "../support/machine.mjs";
import { RELEASE, UserMachine, findArchive, waitUntilReady } from "../support/release.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const PACKAGES = ["conclave", "@conclave/client"];
const FILE_TEXT = "40 oak chairs for 4,800 euros";

/** The test timeout, which is needed because `send` waits indefinitely if the recipient cannot read the post. */
const DEADLINE = { timeout: 2 * DEFAULT_DEADLINE_MS };

if (process.argv[2] === undefined) {
  console.error("usage: node tests/release/compatibility.mjs FOLDER\nFOLDER must contain the .tgz files of a release.");
  process.exit(2);
}
const releases = { "this build": RELEASE, "the other release": path.resolve(process.argv[2]) };
try {
  for (const folder of Object.values(releases)) for (const name of PACKAGES) findArchive(folder, name);
} catch (error) {
  console.error(error.message);
  process.exit(2);
}

// Functions for `Member.run`. Both releases run them, so they may use only stable APIs.

const sendWithFile = async (endpoint, { to, text, fileText, named }, { withContext }) => {
  const file = await endpoint.attach(new File([fileText], "offer.txt", { type: "text/plain" }));
  const context = { at: await endpoint.checkedNow(), ...named };
  const content = withContext([{ type: "text", text }, file], context);
  const { hash } = await endpoint.send(to, content, { until: "certified" });
  return { hash, content };
};

const receiveWithFile = async (endpoint, _, { readFiles }) => {
  for await (const { message, acknowledge } of endpoint.messages()) {
    await acknowledge();
    const file = await endpoint.download(readFiles(message.content)[0]);
    return { content: message.content, fileText: await file.text() };
  }
};

const countPosts = async (endpoint, address) => (await Array.fromAsync(endpoint.history(address))).length;

const exportConfirmed = async (endpoint, address) => {
  const exported = await endpoint.export(address, { confirm: true });
  return { file: await exported.text(), missing: exported.missing };
};

const check = async (endpoint, file) => {
  const { checkExport } = await import("@conclave/client/verify");
  return checkExport(new Blob([file]), { key: await endpoint.registryKey() });
};

for (const backend of Object.keys(releases)) {
  describe(`with the backend of ${backend}`, () => {
    const machines = {};
    let url;

    before(async () => {
      for (const [release, folder] of Object.entries(releases)) {
        machines[release] = new UserMachine(folder).unpack(...PACKAGES);
        machines[release].write("member.mjs", fs.readFileSync(new URL("../support/member.mjs", import.meta.url)));
      }
      url = await waitUntilReady(machines[backend].start(["dev"]));
    });
    after(async () => {
      for (const machine of Object.values(machines)) await machine.stop();
    });

    async function open(release, name) {
      const options = JSON.stringify({ url, name, store: `${name}.sqlite` });
      const member = machines[release].spawn([process.execPath, "member.mjs", options], Member);
      await member.opened;
      return Object.assign(member, { address: `agent:${name}` });
    }

    const directions = [Object.keys(releases), Object.keys(releases).toReversed()];
    for (const [index, [starter, responder]] of directions.entries()) {
      test(`a member on ${starter} starts a conversation with a member on ${responder}`, DEADLINE, async () => {
        const ann = await open(starter, `ann-${index}`);
        const ben = await open(responder, `ben-${index}`);

        const posts = [];
        for (const [author, reader, text, contextOf] of [
          [ann, ben, "Here is my offer.", () => ({ after: null })],
          [ann, ben, "And my terms.", () => ({ after: null })],
          [ben, ann, "Agreed.", ([offer, terms]) => ({ after: null, announced: [offer], meanwhile: [terms] })],
          [ann, ben, "Thank you.", ([, , agreed]) => ({ after: agreed, replyTo: agreed })],
        ]) {
          const named = contextOf(posts.map(({ hash }) => hash));
          const post = await author.run(sendWithFile, { to: reader.address, text, fileText: FILE_TEXT, named });
          posts.push(post);
          assert.deepEqual(await reader.run(receiveWithFile), { content: post.content, fileText: FILE_TEXT });
          await until("both members to have the post", async () => {
            const counts = [await author.run(countPosts, reader.address), await reader.run(countPosts, author.address)];
            return counts.every((count) => count === posts.length);
          });
        }

        for (const [exporter, verifier] of [
          [ann, ben],
          [ben, ann],
        ]) {
          const { file, missing } = await exporter.run(exportConfirmed, verifier.address);
          assert.deepEqual(missing, []);
          const { verdict, headline, messages, result } = await verifier.run(check, file);
          assert.equal(verdict, "verified", headline);
          // The verifier flags each message's file as unchecked, and the third message as written before its author saw
          // an earlier one. This shows that it parsed every context and every file part.
          assert.deepEqual(
            messages.map(({ marks }) => marks.map(({ kind }) => kind).join()),
            ["unchecked-file", "unchecked-file", "crossed,unchecked-file", "unchecked-file"],
          );
          assert.deepEqual(
            result.posts.map(({ hash, content }) => ({ hash, content })),
            posts,
          );
          assert.deepEqual(result.completeness.map(({ agent }) => agent).toSorted(), [ann.address, ben.address]);
        }
      });
    }
  });
}
