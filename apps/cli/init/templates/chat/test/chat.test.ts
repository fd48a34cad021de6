// Runs the real Worker with empty storage. An in-memory endpoint acts as the user.

import assert from "node:assert/strict";
import { test } from "node:test";
import { contentText, Endpoint } from "@conclave/client";
import { startApp } from "conclave/testing";

test("the assistant certifies a user's post and replies to it", { timeout: 120_000 }, async (context) => {
  const app = await startApp();
  context.after(() => app.stop());
  const headers = { cookie: "stand-in-user=dana@example.org" };
  const dana = await Endpoint.open({ url: app.url, store: ":memory:", headers });
  context.after(() => dana.close());

  const assistant = await (await app.fetch("/api/assistant", { method: "POST", headers })).json();
  // `send()` resolves once the post is certified.
  await dana.send(assistant, "Hello there");

  const { value: reply } = await dana.messages().next();
  assert.match(contentText(reply!.message.content), /your 2 words/);
});
