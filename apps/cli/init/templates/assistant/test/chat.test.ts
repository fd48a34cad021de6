// Runs the real Worker with empty storage. An in-memory endpoint acts as the user, and a scripted server as the model.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { contentText, Endpoint, readContent, withContext } from "@conclave/client";
import { startApp } from "conclave/testing";

/** A model that answers every prompt by proposing a pizza. */
const model = createServer((_, response) => {
  const call = { index: 0, id: "call", function: { name: "propose_order", arguments: '{"item":"a pizza"}' } };
  const chunk = { choices: [{ delta: { tool_calls: [call] }, finish_reason: "tool_calls" }] };
  response.writeHead(200, { "content-type": "text/event-stream" }).end(`data: ${JSON.stringify(chunk)}\n\n`);
});

test("the model proposes an order, and the assistant places it when the user confirms", {
  timeout: 120_000,
}, async (context) => {
  await once(model.listen(0, "127.0.0.1"), "listening");
  context.after(() => model.close());
  const { port } = model.address() as AddressInfo;
  const app = await startApp({ vars: { MODEL_URL: `http://127.0.0.1:${port}/v1`, MODEL_NAME: "scripted" } });
  context.after(() => app.stop());
  const headers = { cookie: "stand-in-user=dana@example.org" };
  const dana = await Endpoint.open({ url: app.url, store: ":memory:", headers });
  context.after(() => dana.close());

  const assistant = await (await app.fetch("/api/assistant", { method: "POST", headers })).json();
  const replies = dana.messages();
  await dana.send(assistant, "I am hungry");
  const { hash, content } = (await replies.next()).value!.message;
  assert.deepEqual(readContent(content).data, [{ action: "order", terms: { item: "a pizza" } }]);

  // Send the same post as the proposal card's Yes button.
  await dana.send(assistant, withContext("Yes", { at: await dana.checkedNow(), after: hash, replyTo: hash }));
  assert.match(contentText((await replies.next()).value!.message.content), /^Done: Order a pizza/);
});
