// `ask`, and the schemas of its answers.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { AjvJsonSchemaValidator } from "@modelcontextprotocol/server/validators/ajv";
import { compile } from "../../target/client-package/dist/rules/content/schema.js";
import { ask } from "../../target/client-package/dist/app.js";
import { Endpoint, readQuestion } from "../../target/client-package/dist/node.js";
import { Machine } from "../support/machine.mjs";

const machine = new Machine();
before(() => machine.start({ CONCLAVE_FILES_ENABLED: "true" }));
afterEach(() => machine.stopChildren());
after(() => machine.stop());

/** Opens an agent that replies to each question with `respond(question, message)`. */
async function open(t, name, respond) {
  const endpoint = await Endpoint.open({ url: machine.url, name, store: machine.file(`${name}.db`) });
  t.after(endpoint.close);
  const listen = async () => {
    for await (const { message } of endpoint.messages())
      await endpoint.send(message.address, respond(readQuestion(message), message));
  };
  // It fails when the test closes the endpoint during a send.
  if (respond) listen().catch(() => undefined);
  return endpoint;
}

test("one question returns each agent's answer, refusal, invalid answer or absence from the Registry", async (t) => {
  const asker = await open(t, "asker");
  await open(t, "willing", (question) => question.answer(question.text.length));
  await open(t, "unwilling", (question) => question.refuse("busy"));
  await open(t, "careless", (_, { hash }) => [
    { type: "data", value: { conclave: "answer", question: hash, value: "many" } },
  ]);
  const options = { answers: { type: "integer" }, within: 100_000 };
  const outcomes = await ask(
    asker,
    ["agent:willing", "agent:unwilling", "agent:careless", "agent:missing"],
    "How many?",
    options,
  );
  assert.deepEqual(
    outcomes.map(({ agent, kind, value, reason, error }) => [agent, kind, value ?? reason ?? error.code]),
    [
      ["agent:willing", "answer", 9],
      ["agent:unwilling", "refusal", "busy"],
      ["agent:careless", "invalid", 'the answer does not fit {"type":"integer"}'],
      ["agent:missing", "unsent", "unknown-agent"],
    ],
  );
  assert.ok(await asker.proof("agent:willing", outcomes[0].postId));

  const together = await Promise.all(["a", "bb", "ccc"].map((text) => ask(asker, ["agent:willing"], text, options)));
  assert.deepEqual(
    together.map(([{ value }]) => value),
    [1, 2, 3],
  );
});

test("an agent that is away, or that only chats, is silent at the deadline; a signal ends the wait", async (t) => {
  const asker = await open(t, "patient");
  await (await open(t, "away")).close();
  await open(t, "chatty", () => "nice weather");
  const agents = ["agent:away", "agent:chatty"];
  assert.deepEqual(
    await ask(asker, agents, "Well?", { within: 1_500 }),
    agents.map((agent) => ({ agent, kind: "silence" })),
  );
  await assert.rejects(ask(asker, agents, "Well?", { within: 1e9, signal: AbortSignal.timeout(1) }), {
    name: "TimeoutError",
  });
});

test("a question with a key is asked once across a restart, keeps its deadline, and is refused with another subject", async (t) => {
  let asker = await open(t, "forgetful");
  const expert = await open(t, "expert");
  const options = { key: "q 1", input: { n: 2 }, files: [new File(["2 + 2"], "sum.txt")], within: 1e11 };
  const first = assert.rejects(ask(asker, [expert.address], "How much?", options));
  const { message } = (await expert.messages().next()).value;
  await asker.close();
  await first;
  const question = readQuestion(message);
  assert.deepEqual([question.input, await (await expert.download(question.files[0])).text()], [{ n: 2 }, "2 + 2"]);

  asker = await open(t, "forgetful");
  for (const other of [{ input: { n: 3 } }, { files: [new File(["2 + 3"], "sum.txt")] }, { answers: {} }])
    await assert.rejects(ask(asker, [expert.address], "How much?", { ...options, ...other }), {
      code: "idempotency-conflict",
    });
  const again = ask(asker, [expert.address], "How much?", { ...options, within: 1 });
  await expert.send(asker.address, question.answer("4"));
  assert.equal((await again)[0].value, "4");
  assert.deepEqual(await ask(asker, [expert.address], "How much?", options), await again);
  assert.equal((await asker.history(expert.address)).total, 2);
});

test("invalid arguments are refused before anything is sent", async (t) => {
  const asker = await open(t, "hasty");
  await open(t, "spared");
  for (const agents of ["agent:spared", ["agent:spared", "group:a,b"], ["agent:spared", "agent:spared"]]) {
    await assert.rejects(ask(asker, agents, "?"), { code: "invalid-address" });
  }
  for (const options of [
    { within: 0 },
    { within: Infinity },
    { answers: { pattern: "(a+)+$" } },
    { answers: { items: { type: "int" } } },
    { answers: new Map() },
    { answers: true },
  ]) {
    await assert.rejects(ask(asker, ["agent:spared"], "?", options), { code: "content-invalid" });
  }
  await assert.rejects(ask(asker, ["agent:spared"], "?", { after: "pit_" }), { code: "invalid-options" });
  assert.deepEqual(await asker.conversations(), []);
});

test("schemas accept the same values as in Ajv", () => {
  const simple = [
    {},
    { type: "integer" },
    { type: ["string", "null"] },
    { type: "array" },
    { type: "object" },
    { const: { a: 1 } },
    { enum: [[1], "a", null] },
    { minimum: 1, maximum: 1.5 },
    { minLength: 1, maxLength: 1 },
    { minItems: 1, maxItems: 1 },
    { required: ["a"] },
    { additionalProperties: false },
  ];
  const nested = simple.flatMap((inner) => [
    { items: inner },
    { properties: { a: inner }, additionalProperties: { type: "string" } },
    { anyOf: [inner, { type: "boolean" }] },
  ]);
  const plain = [
    null,
    true,
    0,
    1,
    1.5,
    2,
    "",
    "a",
    "ab",
    "😀",
    [],
    [1],
    [1, 2],
    {},
    { a: 1 },
    { 0: 1 },
    { a: 1, b: "" },
  ];
  const ajv = new AjvJsonSchemaValidator();
  for (const schema of [...simple, ...nested]) {
    const [ours, theirs] = [compile(schema), ajv.getValidator(schema)];
    for (const value of plain.flatMap((inner) => [inner, [inner], { a: inner }, { b: inner }])) {
      assert.equal(ours(value, "") === undefined, theirs(value).valid, JSON.stringify({ schema, value }));
    }
  }
});
