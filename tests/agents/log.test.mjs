// Tests logging with real endpoints. web-client/ts/rules/log/log.test.mjs covers the line format and the limits, and
// browser/log.test.mjs covers workers and tabs.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import pino from "pino";
import { conversation, serve } from "../../target/client-package/dist/app.js";
import { readFiles } from "../../target/client-package/dist/node.js";
import { registerAgent } from "../support/agents.mjs";
import { setUpParties } from "../support/parties.mjs";
import * as forgery from "../support/attacks/forge_invitations.mjs";
import { RecordingLogger, messagesAbout } from "../support/log.mjs";
import { Machine } from "../support/machine.mjs";
import { conversationId, directKeys, lookUp, publishAs, deriveSecret, agentSeed } from "../support/private_topics.mjs";
import { SampleFixture } from "../support/sample_fixture.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY } from "../support/users.mjs";

const { program, device } = setUpParties();

/**
 * Asserts that no log line contains any of `secrets`. Binary secrets are searched for as hex, base64, base64url and
 * lists of decimal bytes.
 */
function assertAbsent({ lines }, secrets) {
  const spellings = (bytes) => [
    ...["hex", "base64", "base64url"].map((form) => bytes.toString(form)),
    bytes.join(),
    bytes.join(", "),
  ];
  for (const text of secrets.flatMap((secret) =>
    typeof secret === "string" ? secret : spellings(Buffer.from(secret)),
  ))
    assert.deepEqual(
      lines.filter((line) => line.includes(text)),
      [],
    );
}

/** Reads the private key from the store file of a closed endpoint. */
const storedSeed = ({ storeFile }) =>
  Buffer.from(/"seed":"([\w-]{43})"/.exec(fs.readFileSync(storeFile, "latin1"))[1], "base64url");

test("the logs trace a post from `send` on an attached endpoint to its acknowledgment", async (t) => {
  const anns = new RecordingLogger();
  const bens = new RecordingLogger();
  await program(t, "ann");
  const ann = await program(t, "ann", { logger: anns });
  const ben = await program(t, "ben", { logger: bens });
  assert.equal(ann.state.role, "attached");
  // This reply is invalid because its number is too large, and the resulting error names the `PLANTED` property.
  void serve(ben, () => [{ type: "data", value: { PLANTED: 2 ** 60 } }]);
  const { postId } = await ann.send(ben.address, "PLANTED");
  await bens.line(/delivery acknowledged/);

  const story = messagesAbout(anns.lines, postId);
  assert.equal(anns.lines.filter((line) => line.includes(postId)).length, story.length, "a line is repeated");
  assert.deepEqual(story.slice(0, 2), ["send called", "own post recorded"]);
  assert.deepEqual(story.slice(-2), ["own post certified", "send resolved"]);
  assert.deepEqual(messagesAbout(bens.lines, postId).slice(-4), [
    "incoming post certified",
    "handler called",
    "delivery reply-dropped",
    "delivery acknowledged",
  ]);

  for (const mistake of [
    ["PLANTED words", "swapped"],
    ["agent:nobody", "PLANTED"],
    [ben.address, [{ type: "PLANTED" }]],
    [ben.address, [{ type: "text", PLANTED: 1 }]],
  ])
    await assert.rejects(ann.send(...mistake));
  await anns.line(/send rejected conversation=agent:nobody .* code=unknown-agent/);
  for (const logger of [anns, bens]) assertAbsent(logger, ["PLANTED"]);
});

test("a post with a file and its reply log no warnings, and no content, keys or tokens", async (t) => {
  const shops = new RecordingLogger();
  const danas = new RecordingLogger();
  const credential = await loginToken("dana");
  const shop = await program(t, "shop", { logger: shops });
  const dana = await device(t, "dana", "laptop", { logger: danas, credential });
  let file;
  void serve(shop, async ({ content }) => {
    [file] = readFiles(content);
    return [{ type: "data", value: { PLANTED: await (await shop.download(file)).text() } }];
  });
  await conversation(dana, shop.address).send("PLANTED text", { files: [new File(["PLANTED bytes"], "PLANTED.pdf")] });
  await Promise.all([shops.line(/delivery acknowledged/), danas.line(/incoming post certified/)]);
  await Promise.all([shop.close(), dana.close()]);

  const keys = [file.key, storedSeed(shop), storedSeed(dana)];
  for (const logger of [shops, danas]) {
    assertAbsent(logger, ["PLANTED", PROGRAM_KEY, ...credential.split("."), ...keys]);
    assert.deepEqual(
      logger.lines.filter((line) => /^(warn|error)| failed /.test(line)),
      [],
    );
  }
});

test("the engine logs why it ignores a message, without secrets, and rate-limits lines about junk", async (t) => {
  const machine = new Machine();
  await machine.start({ CONCLAVE_LIMITS_FACTOR: 100 });
  const { url } = machine;
  const logger = new RecordingLogger();
  const endpoint = await program(t, "victim", { url, logger, credential: undefined });
  t.after(() => machine.stop());
  const mallory = await registerAgent(url, "mallory");
  const impersonated = await registerAgent(url, "trent");
  const victim = await lookUp(url, "victim");

  await forgery.attack({ url, stranger: mallory, victim, impersonated, forgery: "a wrong signature", count: 1 });
  await logger.line(/invitation ignored sequence=\d+ reason=".*sign/);

  await endpoint.accept("agent:mallory");
  const { seal, group } = directKeys(mallory, victim);
  const junk = (_, index) => ({
    payload: { case: "groupMessage", value: { data: seal(Buffer.from(`PLANTED ${index}`)) } },
  });
  await publishAs(url, mallory, Array.from({ length: 300 }, junk));
  await logger.line(/message ignored conversation=agent:mallory sequence=\d+ reason=/);
  await logger.line(/lines suppressed .* message="message ignored" source=agent:mallory/);

  assertAbsent(logger, [
    "PLANTED",
    group,
    deriveSecret(agentSeed(mallory), victim.key, conversationId([mallory, victim])),
  ]);
  assert.deepEqual(
    logger.lines.filter((line) => /^(warn|error)/.test(line)),
    [],
  );
});

test("an `AgentObject` writes to its logger, and a handler's error names the sender and the post", async (t) => {
  const stage = new SampleFixture();
  t.after(() => stage.stop());
  await stage.start();
  const call = await stage.startObject(
    "clerk",
    `import { AgentObject } from "@conclave/client/cloudflare";
    class Sample extends AgentObject {
      options(name) { return { name, logger: { debug: note, error: note } }; }
      onMessage() { throw new Error("out of stock"); }
    }`,
  );
  await call("start");
  const dana = await stage.partner("user:dana");
  const { postId } = await dana.send("agent:clerk", "PLANTED");
  const failure = `conclave[clerk] agent failed conversation=${dana.address} post=${postId} from=user:dana reason="out of stock"`;
  const lines = await until("the object's error", async () => {
    const written = (await call("notes")).flat();
    return written.includes(failure) && written;
  });
  assert.ok(messagesAbout(lines, postId).includes("incoming post certified"));
  assertAbsent({ lines }, ["PLANTED", PROGRAM_KEY]);
});

test("a rejected `Endpoint.open` logs the failed RPC but not the credential", async (t) => {
  const logger = new RecordingLogger();
  await assert.rejects(program(t, "refused", { logger, credential: "PLANTED-key" }), { code: "unauthenticated" });
  await logger.line(/network call failed rpc=\w+ reason="unauthenticated/);
  assertAbsent(logger, ["PLANTED"]);
});

test("a pino logger works without an adapter, and its log level is respected", async (t) => {
  const records = [];
  const logger = pino({ level: "info" }, { write: (json) => records.push(JSON.parse(json)) }).child({ app: "shop" });
  await (await program(t, "with-pino", { logger })).close();
  assert.partialDeepStrictEqual(records, [
    { app: "shop", msg: "conclave[with-pino] endpoint opened agent=agent:with-pino" },
  ]);
  assert.deepEqual(new Set(records.map(({ level }) => level)), new Set([pino.levels.values.info]));
});
