// Tests smart contract wallet signatures against a real EVM node, and the handling of node failures.

import assert from "node:assert/strict";
import { after, afterEach, before, describe, test } from "node:test";
import { Code, connect, expectFailure, publishError } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { bytes, CHAIN_ID, compileWallets, Evm, FACTORY, Proxy, randomHash, erc6492Signature } from "../support/evm.mjs";
import {
  account,
  add,
  create,
  ETHEREUM,
  identityTopic,
  identityUpdate,
  inboxId,
  installation,
  revoke,
  withRandomNonce,
} from "../support/identities.mjs";
import { FAULTS, isCall, faultyWhen, stuck } from "../support/node_faults.mjs";

/** A configured chain with an unreachable node. */
const DEAD_CHAIN_ID = 5;

const DEAD_URL = "http://127.0.0.1:1";

describe("smart contract wallet signatures", () => {
  let evm;
  let proxy;
  let deployment;
  let client;
  let wallets;
  let owner;

  before(async () => {
    wallets = compileWallets();
    evm = await Evm.start();
    proxy = await Proxy.start(evm.url);
    owner = evm.accounts[1];
    deployment = await Deployment.start({
      variables: {
        [`CONCLAVE_CHAIN_${CHAIN_ID}_RPC_URL`]: proxy.url,
        [`CONCLAVE_CHAIN_${DEAD_CHAIN_ID}_RPC_URL`]: DEAD_URL,
        CONCLAVE_RATE_CHAIN_VERIFY: "2000/60",
      },
    });
    client = connect(deployment.url);
  });
  after(async () => {
    await deployment?.stop();
    await proxy?.stop();
    await evm?.stop();
  });
  afterEach(() => {
    proxy.manner = undefined;
  });

  const entry = (address, hash, signature, blockNumber) => ({
    accountId: `eip155:${CHAIN_ID}:${address}`,
    hash: bytes(hash),
    signature: bytes(signature),
    blockNumber,
  });
  const verify = async (...signatures) =>
    (await client.identity.verifySmartContractWalletSignatures({ signatures })).responses;
  const verdicts = async (...signatures) => (await verify(...signatures)).map(({ isValid }) => isValid);

  test("the configuration lists the supported chains but not their node URLs", async () => {
    const configuration = await client.configuration.getConfiguration({});
    assert.deepEqual(configuration.smartContractWalletChains, [`eip155:${DEAD_CHAIN_ID}`, `eip155:${CHAIN_ID}`]);
    assert.ok(!JSON.stringify(configuration, (_, value) => String(value)).includes("127.0.0.1"));
  });

  // API-271
  test("a batch of wallet signatures returns one result per signature, in request order", async () => {
    const wallet = await evm.create(wallets.OwnedWallet, owner);
    const { hash, signature } = await evm.sign(owner);
    const { signature: stranger } = await evm.sign(evm.accounts[2]);
    assert.deepEqual(
      await verdicts(
        entry(wallet, hash, signature),
        entry(wallet, hash, stranger),
        entry(wallet.toUpperCase().replace("0X", "0x"), hash, signature),
        entry(wallet, randomHash(), signature),
        entry(wallet, hash, "0x"),
        entry(wallet, hash, signature),
      ),
      [true, false, true, false, false, true],
    );
    assert.deepEqual(await verdicts(), []);
  });

  // API-271
  test("a wallet signature is verified at the requested block, or at the latest block by default", async () => {
    const wallet = await evm.create(wallets.OwnedWallet, owner);
    const before = await evm.head();
    await evm.send({ to: wallet, data: await evm.message("setOwner(address)", evm.accounts[2]) });
    const after = await evm.head();
    const { hash, signature } = await evm.sign(owner);
    const asked = [before, undefined, after, before - 1n].map((block) => entry(wallet, hash, signature, block));
    const answered = await verify(...asked);
    assert.deepEqual(
      answered.map(({ isValid }) => isValid),
      [true, false, false, false],
    );
    assert.deepEqual(
      answered.map(({ blockNumber }) => blockNumber),
      [before, after, after, before - 1n],
    );
  });

  // API-271
  test("a signature from an account without contract code is verified against the account's key", async () => {
    const { hash, signature } = await evm.sign(owner);
    const parity = bytes(signature);
    parity[64] -= 27;
    const lower = `0x${Buffer.from(parity).toString("hex")}`;
    assert.deepEqual(
      await verdicts(
        entry(owner, hash, signature),
        entry(evm.accounts[2], hash, signature),
        entry(owner, hash, `${signature}00`),
        entry(owner, hash, signature.slice(0, -2)),
        entry(owner, hash, lower),
        entry(`0x${"00".repeat(20)}`, hash, `0x${"00".repeat(65)}`),
        entry(`0x${"00".repeat(20)}`, hash, `0x${"00".repeat(64)}1b`),
      ),
      [true, false, false, false, false, false, false],
    );
  });

  // API-271
  test("an ERC-6492 signature from an undeployed wallet is verified by simulating its factory", async () => {
    const { hash, signature } = await evm.sign(owner);
    const { signature: stranger } = await evm.sign(evm.accounts[2]);
    const { address, message } = await evm.counterfactual(wallets.OwnedWallet, owner);
    const cases = [
      entry(address, hash, erc6492Signature(FACTORY, message, signature)),
      entry(address, hash, erc6492Signature(FACTORY, message, stranger)),
      // Invalid: the wrong factory calldata, an address that is not a factory, and an account that the factory does not
      // create.
      entry(address, hash, erc6492Signature(FACTORY, "0x", signature)),
      entry(address, hash, erc6492Signature(evm.accounts[3], message, signature)),
      entry(evm.accounts[4], hash, erc6492Signature(FACTORY, message, signature)),
      // The unwrapped signature is invalid, because the wallet is not deployed yet and the signer is not the account's
      // key.
      entry(address, hash, signature),
    ];
    assert.deepEqual(await verdicts(...cases), [true, false, false, false, false, false]);
    assert.equal(await evm.rpc("eth_getCode", address, "latest"), "0x", "nothing was created");

    await evm.send({ to: FACTORY, data: message });
    assert.deepEqual(await verdicts(...cases), [true, false, true, true, false, true]);
  });

  // API-271
  test("an ERC-6492 signature is checked again after running the wallet's prepare call", async () => {
    const { hash, signature } = await evm.sign(owner);
    const { signature: stranger } = await evm.sign(evm.accounts[2]);
    const wallet = await evm.create(wallets.PreparedWallet, owner);
    const prepare = await evm.message("prepare()");
    const fails = await evm.message("no such function");
    assert.deepEqual(
      await verdicts(
        entry(wallet, hash, signature),
        entry(wallet, hash, erc6492Signature(wallet, prepare, signature)),
        entry(wallet, hash, erc6492Signature(wallet, prepare, stranger)),
        entry(wallet, hash, erc6492Signature(wallet, fails, signature)),
      ),
      [false, true, false, false],
    );
  });

  // API-271
  test("a signature with a malformed ERC-6492 wrapper is invalid", async () => {
    const { hash, signature } = await evm.sign(owner);
    const { address, message } = await evm.counterfactual(wallets.OwnedWallet, owner);
    const good = erc6492Signature(FACTORY, message, signature);
    const magic = good.slice(-64);
    const withWord = (index, value) =>
      good.slice(0, 2 + 64 * index) + value.padStart(64, "0") + good.slice(66 + 64 * index);
    const length = BigInt((good.length - 2) / 2 - 32);
    const hostile = [
      `0x${magic}`,
      `0x${"00".repeat(95)}${magic}`,
      `0x${"00".repeat(96)}${magic}`,
      withWord(0, `01${"00".repeat(11)}${FACTORY.slice(2)}`),
      withWord(1, (length - 31n).toString(16)),
      withWord(1, "f".repeat(64)),
      withWord(2, "f".repeat(64)),
      withWord(2, (length - 31n).toString(16)),
      withWord(3, "f".repeat(64)),
      withWord(3, (length - 127n).toString(16)),
      good.slice(0, -64),
    ];
    assert.deepEqual(
      await verdicts(entry(address, hash, good), ...hostile.map((signature) => entry(address, hash, signature))),
      [true, ...hostile.map(() => false)],
    );
  });

  // API-271
  test("a signature is invalid if the wallet reverts, returns a malformed value or writes state", async () => {
    const rejecting = [];
    for (const name of ["FailingWallet", "ShortWallet", "MisalignedWallet", "WritingWallet"]) {
      rejecting.push(await evm.create(wallets[name]));
    }
    const hash = randomHash();
    assert.deepEqual(await verdicts(...rejecting.map((wallet) => entry(wallet, hash, "0x01"))), [
      false,
      false,
      false,
      false,
    ]);
  });

  // API-271
  test("signatures of 0 to 100,000 bytes are passed to the wallet unchanged", async () => {
    const wallet = await evm.create(wallets.HashWallet);
    const entries = [];
    for (const length of [0, 1, 31, 32, 33, 65, 48_000, 50_000, 100_000]) {
      const signature = `0x${Buffer.alloc(length, length).toString("hex")}`;
      entries.push(entry(wallet, await evm.keccak(signature), signature));
    }
    assert.deepEqual(
      await verdicts(...entries),
      entries.map(() => true),
    );
  });

  // API-231, API-271
  test("a wallet that loops forever gives an invalid result, or UNAVAILABLE if the node caps gas", async () => {
    const endless = await evm.create(wallets.EndlessWallet);
    const wallet = await evm.create(wallets.OwnedWallet, owner);
    const { hash, signature } = await evm.sign(owner);
    proxy.manner = faultyWhen(isCall, ({ params: [call, ...rest], ...more }, honest) =>
      honest({ ...more, params: [{ ...call, gas: "0x7a1200" }, ...rest] }).then((body) => ({ body })),
    );
    const error = await expectFailure(() => verify(entry(endless, randomHash(), "0x01")));
    assert.equal(error.code, Code.Unavailable);
    assert.deepEqual(await verdicts(entry(wallet, hash, signature), entry(wallet, randomHash(), signature)), [
      true,
      false,
    ]);
    proxy.manner = undefined;
    assert.deepEqual(await verdicts(entry(endless, randomHash(), "0x01")), [false]);
  });

  // API-271
  test("one malformed account id or hash fails the whole batch with INVALID_ARGUMENT", async () => {
    const { hash, signature } = await evm.sign(owner);
    const good = entry(owner, hash, signature);
    const malformed = [
      { ...good, accountId: "" },
      { ...good, accountId: owner },
      { ...good, accountId: `eip155:${CHAIN_ID}` },
      { ...good, accountId: `eip155:0${CHAIN_ID}:${owner}` },
      { ...good, accountId: `eip155:${CHAIN_ID}:${owner}00` },
      { ...good, hash: bytes(hash).subarray(1) },
      { ...good, hash: new Uint8Array(0) },
      { ...good, hash: new Uint8Array(33) },
    ];
    for (const bad of malformed) {
      const error = await expectFailure(() => verify(good, bad));
      assert.equal(error.code, Code.InvalidArgument, JSON.stringify(bad.accountId));
    }
  });

  test("a batch of more than max_scw_signatures signatures fails with INVALID_ARGUMENT", async () => {
    const { limits } = await client.configuration.getConfiguration({});
    const { hash, signature } = await evm.sign(owner);
    const most = Array.from({ length: limits.maxScwSignatures }, () => entry(owner, hash, signature));
    assert.ok((await verdicts(...most)).every((isValid) => isValid));
    const error = await expectFailure(() => verify(...most, most[0]));
    assert.equal(error.code, Code.InvalidArgument);
  });

  // API-271
  test("verifying the same signature at the same block again makes no new eth_call", async () => {
    const { hash, signature } = await evm.sign(owner);
    const asked = entry(owner, hash, signature, await evm.head());
    assert.deepEqual(await verdicts(asked), [true]);
    const calls = proxy.asked.eth_call;
    assert.deepEqual(await verdicts(asked), [true]);
    assert.equal(proxy.asked.eth_call, calls);
  });

  test("only uncached signature checks count against the caller's chain_verify rate limit", async (t) => {
    const variables = { [`CONCLAVE_CHAIN_${CHAIN_ID}_RPC_URL`]: proxy.url, CONCLAVE_RATE_CHAIN_VERIFY: "1/86400" };
    const limited = await Deployment.start({ shards: 1, variables });
    t.after(() => limited.stop());
    const ask = (one) => connect(limited.url).identity.verifySmartContractWalletSignatures({ signatures: [one] });
    const { hash, signature } = await evm.sign(owner);
    const asked = entry(owner, hash, signature, await evm.head());
    for (let round = 0; round < 3; round += 1) assert.equal((await ask(asked)).responses[0].isValid, true);
    assert.match((await expectFailure(() => ask({ ...asked, hash: bytes(randomHash()) }))).message, /chain_verify/);
  });

  // API-231
  test("one signature on an unreachable or unconfigured chain fails the batch with UNAVAILABLE", async () => {
    const { hash, signature } = await evm.sign(owner);
    const good = entry(owner, hash, signature);
    for (const chain of [`eip155:${DEAD_CHAIN_ID}`, "eip155:77", "cosmos:hub-3"]) {
      const error = await expectFailure(() => verify(good, { ...good, accountId: `${chain}:${owner}` }));
      assert.equal(error.code, Code.Unavailable, chain);
      assert.ok(!error.message.includes("127.0.0.1"), error.message);
    }
  });

  for (const [what, manner] of Object.entries(FAULTS)) {
    // API-231
    test(`signature verification fails with UNAVAILABLE when the chain node ${what}`, async () => {
      const { hash, signature } = await evm.sign(owner);
      const block = await evm.head();
      for (const signed of [hash, randomHash()]) {
        proxy.manner = manner;
        const error = await expectFailure(() => verify(entry(owner, signed, signature, block)));
        assert.equal(error.code, Code.Unavailable, error.message);
        proxy.manner = undefined;
        assert.deepEqual(await verdicts(entry(owner, signed, signature, block)), [signed === hash]);
        if (manner === FAULTS["does not answer"]) break;
      }
    });
  }

  // API-231
  test("verifying a signature at a future block fails with UNAVAILABLE until the block is mined", async () => {
    const { hash, signature } = await evm.sign(owner);
    const next = (await evm.head()) + 1n;
    const error = await expectFailure(() => verify(entry(owner, hash, signature, next)));
    assert.equal(error.code, Code.Unavailable);
    await evm.mine();
    assert.deepEqual(
      (await verify(entry(owner, hash, signature, next))).map(({ blockNumber }) => blockNumber),
      [next],
    );
  });

  // API-271
  test("verification falls back to the block number if the node rejects a block hash", async () => {
    const { hash, signature } = await evm.sign(owner);
    proxy.manner = faultyWhen(
      (call) => isCall(call) && typeof call.params[1] === "object",
      ({ id }) => ({ body: { id, error: { code: -32602, message: "invalid argument" } } }),
    );
    assert.deepEqual(await verdicts(entry(owner, hash, signature), entry(owner, randomHash(), signature)), [
      true,
      false,
    ]);
  });

  /**
   * Returns a signer for the wallet at `address` that signs with the owner's key. `wrap` can turn the owner's signature
   * into an ERC-6492 signature.
   */
  async function signer(address, { by = owner, at, chain = CHAIN_ID, wrap = (signature) => signature } = {}) {
    const blockNumber = at ?? (await evm.head());
    const sign = async (text) => {
      const signature = bytes(wrap((await evm.sign(by, text)).signature));
      return {
        signature: { case: "erc6492", value: { accountId: `eip155:${chain}:${address}`, blockNumber, signature } },
      };
    };
    return { kind: ETHEREUM, text: address, sign };
  }
  /** Builds the update that creates a wallet's inbox. */
  async function opening(address, options) {
    const wallet = await signer(address, options);
    return identityUpdate(inboxId(wallet), [create(wallet)]);
  }
  const inboxIdOf = (address) => inboxId({ text: address });
  const publish = (...envelopes) => client.publish.publish({ envelopes });
  const inboxOf = async (identifier) => {
    const { responses } = await client.identity.getInboxIds({ requests: [{ identifier, identifierKind: ETHEREUM }] });
    return responses[0].inboxId;
  };
  const stored = async (address) => {
    const { envelopes } = await client.query.query({ queries: [{ topic: identityTopic(inboxIdOf(address)) }] });
    return envelopes.length;
  };

  // API-230, API-270
  test("both a deployed and an undeployed wallet can create an inbox", async () => {
    const deployed = await evm.create(wallets.OwnedWallet, owner);
    await publish(await opening(deployed));
    assert.equal(await inboxOf(deployed.toUpperCase().replace("0X", "0x")), inboxIdOf(deployed));

    const { address, message } = await evm.counterfactual(wallets.OwnedWallet, owner);
    await publish(await opening(address, { wrap: (signature) => erc6492Signature(FACTORY, message, signature) }));
    assert.equal(await inboxOf(address), inboxIdOf(address));
  });

  /** Values of `PublishError.Reason`. */
  const INVALID_IDENTITY_UPDATE = 3;
  const INVALID_SIGNATURE = 4;

  async function rejection(envelope) {
    const error = await expectFailure(() => publish(envelope));
    assert.equal(error.code, Code.InvalidArgument, error.message);
    const { index, reason } = publishError(error);
    assert.equal(index, 0);
    return reason;
  }

  // API-230
  test("creating an inbox fails with INVALID_SIGNATURE if the wallet rejects the signature", async () => {
    const wallet = await evm.create(wallets.OwnedWallet, owner);
    assert.equal(await rejection(await opening(wallet, { by: evm.accounts[2] })), INVALID_SIGNATURE);
    assert.equal(await stored(wallet), 0);
  });

  // API-230
  test("creating an inbox fails if the signature's block is too old or does not exist yet", async () => {
    const wallet = await evm.create(wallets.OwnedWallet, owner);
    await evm.mine();
    assert.equal(await rejection(await opening(wallet, { at: 0n })), INVALID_IDENTITY_UPDATE);
    assert.equal(await rejection(await opening(wallet, { at: (await evm.head()) + 1n })), INVALID_IDENTITY_UPDATE);
    assert.equal(await stored(wallet), 0);
  });

  // API-230, IDENT-090
  test("a revoked installation cannot rejoin by replaying its approval in a new ERC-6492 wrapper", async () => {
    const address = await evm.create(wallets.OwnedWallet, owner);
    const wallet = await signer(address);
    const inbox = inboxIdOf(address);
    const key = installation();
    let text;
    const remembering = { ...key, sign: (signed) => key.sign((text = signed)) };
    const approval = await identityUpdate(inbox, [add(remembering, wallet)]);
    await publish(await opening(address));
    await publish(approval);
    await publish(await identityUpdate(inbox, [revoke(key, wallet)]));

    // The revoked installation replays its approval with different bytes for both signatures. To do so, it needs only
    // its own key and the public log.
    const replay = structuredClone(approval);
    const action = replay.payload.value.actions[0].kind.value;
    const old = action.existingMemberSignature.signature.value;
    old.signature = bytes(erc6492Signature(FACTORY, "0x", `0x${Buffer.from(old.signature).toString("hex")}`));
    action.newMemberSignature = await withRandomNonce(key).sign(text);
    // The reason is not INVALID_SIGNATURE, because both signatures are valid.
    assert.equal(await rejection(replay), INVALID_IDENTITY_UPDATE);
    assert.equal(await stored(address), 3);
    assert.equal(await rejection(await identityUpdate(inbox, [add(account(), key)])), INVALID_IDENTITY_UPDATE);

    // A fresh approval that uses the same signature encodings is accepted.
    const wrapping = await signer(address, { wrap: (signature) => erc6492Signature(FACTORY, "0x", signature) });
    await publish(await identityUpdate(inbox, [add(withRandomNonce(key), wrapping)]));
  });

  // API-231, API-224
  test("an identity update fails with UNAVAILABLE while the chain node is faulty, and can be retried", async () => {
    const wallet = await evm.create(wallets.OwnedWallet, owner);
    const envelope = await opening(wallet);
    const next = await opening(wallet, { at: (await evm.head()) + 1n });
    const faults = [
      [FAULTS["answers with HTTP status 500"], [envelope, next]],
      [FAULTS["lacks the block"], [envelope, next]],
      [stuck, [envelope, next]],
      [FAULTS["is on another chain"], [envelope]],
    ];
    for (const [fault, updates] of faults) {
      proxy.manner = fault;
      for (const update of updates) {
        const error = await expectFailure(() => publish(update));
        assert.equal(error.code, Code.Unavailable, error.message);
      }
    }
    proxy.manner = undefined;
    assert.equal(await stored(wallet), 0);
    const first = await publish(envelope);
    // Publishing a duplicate succeeds without calling the chain node.
    proxy.manner = FAULTS["answers with HTTP status 500"];
    assert.deepEqual(await publish(envelope), first);
    assert.equal(await stored(wallet), 1);
  });

  // API-231
  test("an identity update signed on an unconfigured chain fails with UNAVAILABLE", async () => {
    const wallet = await evm.create(wallets.OwnedWallet, owner);
    const envelope = await opening(wallet, { chain: 77 });
    const error = await expectFailure(() => publish(envelope));
    assert.equal(error.code, Code.Unavailable, error.message);
  });
});
