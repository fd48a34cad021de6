// Runs XMTP's own Node SDK through the bridge, against a deployment with the default limits.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { Client, createBackend, IdentifierKind, isText, LogLevel, SortDirection } from "@xmtp/node-sdk";
import { toBytes, toHex } from "viem";
import { generatePrivateKey, privateKeyToAccount } from "viem/accounts";
import { CHAIN_ID, compileWallets, Evm } from "../support/evm.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { Bridged } from "./examples.mjs";

const bridged = new Bridged();
const clients = [];
const streams = [];
let evm;

before(async () => {
  evm = await Evm.start();
  await bridged.start({ variables: { [`CONCLAVE_CHAIN_${CHAIN_ID}_RPC_URL`]: evm.url } });
});
afterEach(async () => {
  await Promise.all(streams.splice(0).map((stream) => stream.end()));
  await Promise.all(clients.splice(0).map((client) => client.close()));
});
after(() => bridged.stop().finally(() => evm?.stop()));

const ethereum = (address) => ({ identifier: address.toLowerCase(), identifierKind: IdentifierKind.Ethereum });

function newSigner() {
  const wallet = privateKeyToAccount(generatePrivateKey());
  return {
    type: "EOA",
    getIdentifier: () => ethereum(wallet.address),
    signMessage: async (message) => toBytes(await wallet.signMessage({ message })),
  };
}

async function register(signer = newSigner()) {
  const options = {
    env: "local",
    apiUrl: bridged.grpc,
    historySyncUrl: null,
    dbPath: null,
    loggingLevel: LogLevel.Off,
  };
  const client = await Client.create(signer, options);
  clients.push(client);
  return client;
}

async function registerMany(count) {
  const registered = [];
  while (registered.length < count) registered.push(await register());
  return registered;
}

const inboxesOf = (members) => members.map(({ inboxId }) => inboxId);

/** Syncs `client` and returns its own copy of a conversation, or `undefined` if the client was not invited. */
async function copyOf({ id }, client) {
  await client.conversations.sync();
  const copy = await client.conversations.getConversationById(id);
  if (copy?.isActive) await copy.sync();
  return copy;
}

const textsIn = (messages) => messages.filter(isText).map(({ content }) => content);
const textsOf = async (conversation, client) => textsIn(await (await copyOf(conversation, client)).messages());

/** Streams all of a client's messages, collecting their texts and any stream errors or failures. */
async function listen(client) {
  const heard = { texts: [], problems: [] };
  const stream = await client.conversations.streamAllMessages({
    onValue: (message) => heard.texts.push(...textsIn([message])),
    onError: (error) => heard.problems.push(error),
    onFail: () => heard.problems.push("the stream failed"),
  });
  streams.push(stream);
  return heard;
}

const hears = (heard, text) =>
  until(`"${text}" on a stream`, () => heard.texts.includes(text), 2 * DEFAULT_DEADLINE_MS);

test("a client can look up the inbox of another registered client", async () => {
  const [alice, bob] = await registerMany(2);
  const stranger = newSigner().getIdentifier();
  assert.equal(await bob.fetchInboxIdByIdentifier(alice.accountIdentifier), alice.inboxId);
  const backend = await createBackend({ env: "local", apiUrl: bridged.grpc });
  const reachable = await Client.canMessage([alice.accountIdentifier, stranger], backend);
  assert.deepEqual(
    [reachable.get(alice.accountIdentifier.identifier), reachable.get(stranger.identifier)],
    [true, false],
  );
});

test("two clients exchange DMs, and a stream opened before the DM existed receives the first one", async () => {
  const [alice, bob] = await registerMany(2);
  const heard = await listen(bob);
  const dm = await alice.conversations.createDm(bob.inboxId);
  await dm.sendText("hello");
  await hears(heard, "hello");
  await (await copyOf(dm, bob)).sendText("hello to you");
  for (const client of [alice, bob]) assert.deepEqual(await textsOf(dm, client), ["hello", "hello to you"]);
  assert.deepEqual(heard.problems, []);
});

test("every member of a 33-member group receives the group's messages", async () => {
  const [owner, ...members] = await registerMany(33);
  const group = await owner.conversations.createGroup(inboxesOf(members));
  await group.sendText("welcome");
  await (await copyOf(group, members.at(-1))).sendText("thanks");
  for (const client of [owner, ...members]) assert.deepEqual(await textsOf(group, client), ["welcome", "thanks"]);
  assert.equal((await group.members()).length, 33);
});

test("a member cannot read messages sent before being added or after being removed", async () => {
  const [alice, bob, carol] = await registerMany(3);
  const group = await alice.conversations.createGroup([bob.inboxId]);
  await group.sendText("one");
  await group.addMembers([carol.inboxId]);
  await group.sendText("two");
  assert.deepEqual(await textsOf(group, bob), ["one", "two"]);
  await group.removeMembers([bob.inboxId]);
  await group.sendText("three");
  assert.deepEqual(await textsOf(group, carol), ["two", "three"]);
  assert.deepEqual(await textsOf(group, bob), ["one", "two"]);
  assert.equal((await copyOf(group, bob)).isActive, false);
});

test("four members sending concurrently see the same message order, including when paginating", async () => {
  const [owner, ...others] = await registerMany(4);
  const group = await owner.conversations.createGroup(inboxesOf(others));
  const copies = await Promise.all([owner, ...others].map((client) => copyOf(group, client)));
  // Each member's first message is preceded by a commit. Send those sequentially, so that no commits race later.
  for (const [index, copy] of copies.entries()) await copy.sendText(`first of ${index}`);
  for (const copy of copies) await copy.sync();
  for (let round = 0; round < 15; round += 1) {
    await Promise.all(copies.map((copy, index) => copy.sendText(`${round} of ${index}`)));
  }

  const order = await textsOf(group, owner);
  assert.equal(order.length, 64);
  for (const client of others) assert.deepEqual(await textsOf(group, client), order);
  const paged = [];
  for (let page, sentBeforeNs; page?.length !== 0; sentBeforeNs = page.at(-1)?.sentAtNs) {
    page = await group.messages({ limit: 1, direction: SortDirection.Descending, sentBeforeNs });
    paged.push(...textsIn(page));
  }
  assert.deepEqual(paged.reverse(), order);
});

test("six attachments of 900 kB do not block a conversation", async () => {
  const [alice, bob] = await registerMany(2);
  const dm = await alice.conversations.createDm(bob.inboxId);
  for (let index = 0; index < 6; index += 1) {
    await dm.sendAttachment({ mimeType: "application/octet-stream", content: new Uint8Array(900_000).fill(index) });
  }
  await dm.sendText("that was all");
  const messages = await (await copyOf(dm, bob)).messages();
  assert.equal(messages.filter(({ content }) => content?.content?.length === 900_000).length, 6);
  assert.deepEqual(textsIn(messages), ["that was all"]);
});

test("a second installation receives its inbox's messages until it is revoked", async () => {
  const signer = newSigner();
  const [alice, carol] = await registerMany(2);
  const phone = await register(signer);
  const laptop = await register(signer);
  assert.equal(laptop.inboxId, phone.inboxId);
  const group = await alice.conversations.createGroup([phone.inboxId]);
  await group.sendText("to both");
  for (const client of [phone, laptop]) assert.deepEqual(await textsOf(group, client), ["to both"]);

  await phone.revokeInstallations([laptop.installationIdBytes]);
  const [{ installations }] = await alice.preferences.fetchInboxStates([phone.inboxId]);
  assert.deepEqual(
    installations.map(({ id }) => id),
    [phone.installationId],
  );
  // A group picks up a revocation at its next membership change, or after a delay.
  await group.addMembers([carol.inboxId]);
  await group.sendText("to the phone");
  assert.deepEqual(await textsOf(group, phone), ["to both", "to the phone"]);
  assert.deepEqual(await textsOf(group, laptop), ["to both"]);
});

// IDENT-091
test("the recovery identifier can change to another wallet only after that wallet joins the inbox", async () => {
  const client = await register();
  const next = newSigner();
  await assert.rejects(client.changeRecoveryIdentifier(next.getIdentifier()), /PublishIdentityUpdate/);
  await client.unsafe_addAccount(next, true);
  await client.changeRecoveryIdentifier(next.getIdentifier());
  assert.deepEqual((await client.preferences.fetchInboxState()).recoveryIdentifier, next.getIdentifier());
});

test("a smart contract wallet registers, and another client verifies it", async () => {
  const owner = evm.accounts[1];
  const address = await evm.create(compileWallets().OwnedWallet, owner);
  const wallet = await register({
    type: "SCW",
    getIdentifier: () => ethereum(address),
    getChainId: () => BigInt(CHAIN_ID),
    signMessage: async (message) => toBytes(await evm.rpc("eth_sign", owner, toHex(message))),
  });
  const dm = await (await register()).conversations.createDm(wallet.inboxId);
  await dm.sendText("hello, wallet");
  assert.deepEqual(await textsOf(dm, wallet), ["hello, wallet"]);
});

test("a stream resumes after a backend crash, for both existing and new conversations", async () => {
  const [alice, bob] = await registerMany(2);
  const heard = await listen(bob);
  const dm = await alice.conversations.createDm(bob.inboxId);
  await dm.sendText("before");
  await hears(heard, "before");

  await bridged.deployment.killRuntime();
  await until("the backend to answer", () => alice.canMessage([bob.accountIdentifier]), 2 * DEFAULT_DEADLINE_MS);
  await dm.sendText("after");
  await hears(heard, "after");
  await (await alice.conversations.createGroup([bob.inboxId])).sendText("in a new group");
  await hears(heard, "in a new group");
  assert.deepEqual(heard, { texts: ["before", "after", "in a new group"], problems: [] });
});
