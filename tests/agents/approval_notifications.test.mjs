// `handlePush` for the posts of an approval, with a real store and a model of a service worker's scope.

import assert from "node:assert/strict";
import { test } from "node:test";
import { submitApproval, withdrawApproval } from "../../target/approvals-package/dist/index.js";
import { handlePush } from "../../target/approvals-package/dist/service_worker.js";
import { leave, ORDER, parties } from "../support/approval_parties.mjs";
import { loginOf } from "../support/users.mjs";

const { program, device, placeOf } = parties();

test("a notification shows the question alone, and goes when the request ends", async (t) => {
  const showing = new Map();
  globalThis.clients = { matchAll: async () => [] };
  globalThis.registration = {
    scope: "https://app.example/",
    getNotifications: async () => [...showing.values()],
    showNotification: async (title, options) =>
      showing.set(options.tag, { title, ...options, close: () => showing.delete(options.tag) }),
  };
  const shop = await program(t, "shop");
  const laptop = await device(t, "dana");
  await laptop.accept(shop.address);
  const afterPush = async () => {
    await shop.settled({ quietMs: 0 });
    await handlePush({ data: null, waitUntil() {} }, { ...placeOf("dana-laptop"), credential: await loginOf("dana") });
    return Array.from(showing.values(), ({ title, body }) => `${title}: ${body}`);
  };
  await leave(laptop);

  for (const key of ["kept", "gone"]) await submitApproval(shop, "user:dana", { ...ORDER, key, text: `Buy ${key}?` });
  await withdrawApproval(shop, "gone");
  assert.deepEqual(await afterPush(), ["shop: Buy kept?"]);
  await withdrawApproval(shop, "kept");
  assert.deepEqual(await afterPush(), []);
});
