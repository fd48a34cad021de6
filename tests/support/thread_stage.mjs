// @ts-nocheck
// A deployment with people who talk in threads, and the tools of a member who lies.

import assert from "node:assert/strict";
import { after, before, getTestContext } from "node:test";
import { listDevices, thread } from "../../target/client-package/dist/app.js";
import { contentText, Endpoint } from "../../target/client-package/dist/node.js";
import { hashOf } from "../../target/client-package/dist/rules/approvals/check.js";
import { canonicalJson } from "../../target/client-package/dist/rules/content/canonical.js";
import { messageContent, signalContent } from "../../target/client-package/dist/rules/messages/message.js";
import { checkFile } from "../../target/client-package/dist/verify.js";
import { DELAYED, Deployment } from "./deployment.mjs";
import { SOON_MS, until } from "./until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "./users.mjs";

/** All cases of a file share the processor. */
export const LONG_MS = 4 * SOON_MS;
export const eventually = (what, probe) => until(what, probe, LONG_MS, 250);

/** Starts a deployment for the enclosing suite. `moreVariables` is called first. */
export function stage(moreVariables = () => ({})) {
  const [opened, firstOpenedAt, url] = [[], new Map(), () => deployment.url];
  let deployment;
  before(async () => {
    const variables = { ...WITH_USERS, CONCLAVE_LIMITS_FACTOR: 100, ...(await moreVariables()) };
    deployment = await Deployment.start({ ...DELAYED, shards: 1, variables });
  });
  after(async () => {
    await Promise.all(opened.map((endpoint) => endpoint.close()));
    await deployment?.stop();
  });

  /** The same options open the same store again. `warnings` has its log's warnings. */
  async function open(options) {
    const warnings = [];
    const logger = { warn: (line) => warnings.push(line) };
    const endpoint = await Endpoint.open({ url: url(), store: ":memory:", logger, ...options });
    opened.push(endpoint);
    return Object.assign(endpoint, { warnings });
  }

  async function device(user, browser = "laptop", options = {}) {
    // The Registry's times are whole seconds, and only they say which device is a user's first.
    await until("the next second", () => Date.now() >= (firstOpenedAt.get(user) ?? 0) + 1_000);
    const endpoint = await open({ credential: await loginOf(user), storageName: `${user}-${browser}`, ...options });
    if (!firstOpenedAt.has(user)) firstOpenedAt.set(user, Date.now());
    return endpoint;
  }

  const people = (...users) => Promise.all(users.map((user) => device(user)));
  return { url, device, people, program: (name, options) => open({ name, credential: PROGRAM_KEY, ...options }) };
}

/** Lets each endpoint list the others' devices, as it does after a minute, and accept them. */
export async function acquaint(...endpoints) {
  const meet = async (one) => {
    for (const { user, address } of endpoints) {
      if (user !== undefined) await listDevices(one, user, { maxAgeMs: 0 });
      if (address !== one.address) await one.accept(address);
    }
  };
  await Promise.all(endpoints.map(meet));
}

/** The name of the thread of these endpoints' users and programs. */
export const nameOf = (subject, ...endpoints) => ({
  members: [...new Set(endpoints.map(({ user, address }) => user ?? address))].sort(),
  subject,
});

/**
 * Opens a thread and subscribes, as a page does. `has` waits for a text, and returns its row.
 * It unsubscribes when the calling test ends, because each event of an endpoint makes it read all its open threads again.
 * To share a thread between tests, call it in their suite's `before`.
 */
export function watch(endpoint, { members, subject }) {
  const live = thread(endpoint, { with: members, subject });
  getTestContext().after(live.subscribe(() => live.get()));
  const when = (what, holds) => until(`${what} in ${subject}`, () => holds(live.get()), LONG_MS);
  const isIt = (row, text, status = row.status) => row.text === text && row.status === status;
  const has = (text, status) => when(`"${text}"`, ({ rows }) => rows.find((row) => isIt(row, text, status)));
  const texts = () => live.get().rows.flatMap(({ kind, text }) => (kind === "post" ? [text] : []));
  return Object.assign(Object.create(live), { when, has, texts });
}

/** Signs a message with any fields. It is neither stored nor sent. */
export async function forge(endpoint, name, text, fields = {}) {
  const body = [{ type: "text", text }];
  const payload = {
    ...{ kind: "message", version: 1, by: endpoint.user ?? endpoint.address, at: new Date().toISOString() },
    ...{ salt: Buffer.from(crypto.getRandomValues(new Uint8Array(16))).toString("base64url"), thread: name },
    ...{ body: await hashOf(body), parents: [], had: 0, mixed: false, replyTo: null, ...fields },
  };
  const [card, jws] = await endpoint.signatures.signStatement(canonicalJson(payload));
  return { hash: await hashOf(payload), content: messageContent(body, { card: JSON.parse(card), payload, jws }) };
}

/** Signs a message, and posts it only to `receivers`. */
export async function tell(endpoint, receivers, name, text, fields) {
  const message = await forge(endpoint, name, text, fields);
  await Promise.all(receivers.map(({ address }) => endpoint.send(address, message.content)));
  return message;
}

/** Posts a `want`, a `history` or a `confirmation`. */
export const signal = async (from, to, name, fields) =>
  from.send(to.address, signalContent({ thread: await hashOf(name), ...fields }));

export const want = (from, to, name, hashes) => signal(from, to, name, { kind: "want", hashes });

/** Posts messages or rows. With `isWhole`, it claims that they are the whole history. */
export function passOn(from, to, name, messages, isWhole = false) {
  const transfer = isWhole ? { start: 0, end: messages.length, total: messages.length, since: 0 } : null;
  const contents = messages.map(({ content }) => content);
  return signal(from, to, name, { kind: "history", messages: contents, retired: [], transfer });
}

/** The certified posts that `author` has made for `reader`, each as the value of its last part, with its `text`. */
export async function postsOf(author, reader) {
  const posts = await Array.fromAsync(reader.history(author.address));
  const valueOf = ({ content }) => ({ ...content.at(-1).value, text: contentText(content) });
  return posts.filter((post) => post.author === author.address).map(valueOf);
}

/** Exports a thread that every member confirms. Returns its warnings, of which a green file has none. */
export async function warningsOf(live, endpoint) {
  const file = await live.export({ within: LONG_MS });
  assert.deepEqual(file.missing, []);
  const { verdict, thread, summary } = await checkFile(file, { key: await endpoint.registryKey() });
  assert.equal(verdict, thread?.warnings.length === 0 ? "verified" : "partial", summary);
  return [...thread.warnings].sort();
}

export const payloadOf = ({ content }) => content.at(-1).value.statement.payload;
