// Tests the integrations that the guides promise against the real third-party libraries. React and pino are tested
// elsewhere.

import assert from "node:assert/strict";
import fs from "node:fs";
import { Writable } from "node:stream";
import { test } from "node:test";
import { computed, shallowRef } from "@vue/reactivity";
import { compile } from "svelte/compiler";
import { render } from "svelte/server";
import { derived } from "svelte/store";
import { createLogger, transports } from "winston";
import { conversation, conversations } from "../../target/client-package/dist/app.js";
import { setUpParties } from "../support/parties.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";

const { program, device } = setUpParties();

/** Compiles a Svelte component, and returns a function that renders it as text. */
async function component(t, source) {
  const folder = temporaryFolder();
  t.after(() => folder.remove());
  const { code } = compile(source, { generate: "server" }).js;
  const file = `${folder.path}/component.mjs`;
  fs.writeFileSync(
    file,
    code.replace("svelte/internal/server", (name) => import.meta.resolve(name)),
  );
  const { default: compiled } = await import(file);
  return (props) => render(compiled, { props }).body.replace(/<!--.*?-->/g, "");
}

test("`conversation()` and `conversations()` work as Svelte stores", async (t) => {
  const shop = await program(t, "shop");
  const dana = await device(t, "dana");
  const stores = { talk: conversation(dana, shop.address), list: conversations(dana) };
  const textOf = await component(
    t,
    "<script>const { talk, list } = $props();</script>{$talk.rows[0]?.text}|{$list.conversations[0]?.address}",
  );
  assert.equal(textOf(stores), "|");

  // A server-rendered component reads a store only once. `derived` stays subscribed, like a component in a browser.
  const texts = derived(Object.values(stores), ([talk, list]) =>
    [talk.rows[0]?.text, list.conversations[0]?.address].join("|"),
  );
  let shown;
  t.after(texts.subscribe((text) => (shown = text)));
  await shop.send(dana.address, "Hello");
  await until("the new states", () => shown === "Hello|agent:shop");
  assert.equal(textOf(stores), shown);
});

test("subscribing to a conversation keeps a Vue `shallowRef` up to date", async (t) => {
  const ann = await program(t, "ann");
  const ben = await program(t, "ben");
  const state = shallowRef();
  t.after(conversation(ben, ann.address).subscribe((next) => (state.value = next)));
  const texts = computed(() => state.value.rows.map(({ text }) => text).join());
  assert.equal(texts.value, "");
  await ann.send(ben.address, "Hello");
  await until("the message", () => texts.value === "Hello");
});

test("a winston logger works without an adapter, and its log level is respected", async (t) => {
  const lines = [];
  const stream = new Writable({ write: (json, _, done) => done(void lines.push(JSON.parse(json))) });
  const logger = createLogger({ level: "info", transports: [new transports.Stream({ stream })] });
  await (await program(t, "with-winston", { logger })).close();
  await until("the line", () =>
    lines.some(({ message }) => message.startsWith("conclave[with-winston] endpoint opened")),
  );
  assert.deepEqual(new Set(lines.map(({ level }) => level)), new Set(["info"]));
});
