// Tests inboxes, key packages and lookups with connect-es over gRPC-Web. Signs with viem, @noble/curves and Node.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure, publishError } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import {
  ETHEREUM,
  HANDLE,
  PASSKEY,
  account,
  add,
  changeRecovery,
  claim,
  create,
  identityTopic,
  identityUpdate,
  inboxId,
  installation,
  keyPackage,
  keyPackageTopic,
  passkey,
  revoke,
  wallet,
} from "../support/identities.mjs";

const MALFORMED_PAYLOAD = 1;
const INVALID_KEY_PACKAGE = 2;
const INVALID_IDENTITY_UPDATE = 3;
const INVALID_SIGNATURE = 4;
const HANDLE_TAKEN = 6;
const HANDLE_NOT_ALLOWED = 7;
const HANDLE_TOO_SOON = 8;

describe("identities over 16 shards", () => {
  let deployment;
  let client;

  before(async () => {
    const variables = {
      CONCLAVE_HANDLES_MIN_NAME_LENGTH: "4",
      CONCLAVE_HANDLES_RESERVED_NAMES: "operator",
      CONCLAVE_RATE_IDENTITY_UPDATE: "600/60",
    };
    deployment = await Deployment.start({ shards: 16, variables });
    client = connect(deployment.url);
  });
  after(() => deployment?.stop());

  const publish = (...list) => client.publish.publish({ envelopes: list });
  const read = async (topic) => (await client.query.query({ queries: [{ topic }], limit: 1000 })).envelopes;
  const lookUp = async (...entries) => {
    const requests = entries.map(([identifier, identifierKind]) => ({ identifier, identifierKind }));
    const { responses } = await client.identity.getInboxIds({ requests });
    assert.deepEqual(
      responses.map(({ identifier, identifierKind }) => [identifier, identifierKind]),
      entries,
    );
    return responses.map((response) => response.inboxId);
  };
  const rejection = async (...list) => {
    const error = await expectFailure(() => publish(...list));
    assert.equal(error.code, Code.InvalidArgument, error.message);
    const { index, reason } = publishError(error);
    return [index, reason];
  };

  /** Creates an account and an installation for a new user, and publishes the user's inbox and key package. */
  const register = async () => {
    const owner = account();
    const key = installation();
    const inbox = inboxId(owner);
    await publish(await identityUpdate(inbox, [create(owner), add(key, owner)]));
    await publish(keyPackage(key, inbox));
    return { owner, key, inbox };
  };

  // API-230, API-270, API-296, API-299, API-202, API-244
  test("two users register, look each other up, exchange messages, claim a handle and revoke a key", async () => {
    const alice = await register();
    const bob = await register();

    // Alice looks up Bob by his checksummed address, checks his log, and fetches his newest key package.
    assert.deepEqual(await lookUp([bob.owner.checksummed, ETHEREUM]), [bob.inbox]);
    const log = await read(identityTopic(bob.inbox));
    assert.equal(log.length, 1);
    assert.equal(log[0].envelope.payload.value.inboxId, bob.inbox);
    const newer = keyPackage(bob.key, bob.inbox);
    await publish(newer);
    const topics = [keyPackageTopic(bob.key.key)];
    const { results } = await client.query.queryNewest({ topics, includeFullEnvelope: true });
    assert.deepEqual(
      results[0].envelope.payload.value.keyPackageTlsSerialized,
      newer.payload.value.keyPackageTlsSerialized,
    );

    // Alice adds Bob to a group, sending the commit and the Welcome in one publish.
    const group = envelopes.groupId();
    const added = await publish(envelopes.commit(group, "add Bob"), envelopes.welcome(bob.key.key, "come in"));
    assert.equal(added.envelopeMetas[0].serverNs, added.envelopeMetas[1].serverNs);
    const [welcome] = await read(envelopes.welcomeTopic(bob.key.key));
    assert.deepEqual(welcome.meta, added.envelopeMetas[1]);
    await publish(envelopes.groupMessage(group, "hello Alice"));
    assert.equal(envelopes.textOf((await read(envelopes.groupTopic(group)))[1]), "hello Alice");

    // Bob claims a handle. Handle lookups are case-insensitive.
    const handle = "robert#0042";
    const claimed = await identityUpdate(bob.inbox, [claim(handle, bob.key)]);
    const { envelopeMetas } = await publish(claimed);
    assert.deepEqual(await lookUp([handle.toUpperCase(), HANDLE]), [bob.inbox]);
    assert.deepEqual(await rejection(await identityUpdate(alice.inbox, [claim(handle, alice.owner)])), [
      0,
      HANDLE_TAKEN,
    ]);

    // Bob adds a passkey and revokes his account. The passkey and the handle still resolve to his inbox.
    const own = passkey();
    await publish(await identityUpdate(bob.inbox, [add(own, bob.owner)]));
    await publish(await identityUpdate(bob.inbox, [revoke(bob.owner, bob.owner)]));
    assert.deepEqual(await lookUp([bob.owner.text, ETHEREUM], [own.text.toUpperCase(), PASSKEY], [handle, HANDLE]), [
      undefined,
      bob.inbox,
      bob.inbox,
    ]);
    // Revoking the account also revoked the installation that it had added.
    const byRevoked = await identityUpdate(bob.inbox, [add(account(), bob.key)]);
    assert.deepEqual(await rejection(byRevoked), [0, INVALID_IDENTITY_UPDATE]);

    // A duplicate of a stored update returns the original metadata, despite later updates.
    assert.deepEqual((await publish(claimed)).envelopeMetas, envelopeMetas);
    assert.equal((await read(identityTopic(bob.inbox))).length, 4);
  });

  // API-230, API-223
  test("an invalid key package or identity update is reported by index and reason, and not stored", async () => {
    const { owner, key, inbox } = await register();
    const group = envelopes.groupId();
    const beside = envelopes.groupMessage(group, "beside");
    const wrongText = await identityUpdate(inbox, [add(installation(), owner)]);
    wrongText.payload.value.clientTimestampNs += 1_000_000_000n;
    const now = Math.floor(Date.now() / 1000);
    for (const [envelope, reason] of [
      [keyPackage(key, inbox, { damage: true }), INVALID_KEY_PACKAGE],
      [keyPackage(key, inbox, { notBefore: 0, notAfter: now - 1 }), INVALID_KEY_PACKAGE],
      [{ payload: { case: "keyPackage", value: { keyPackageTlsSerialized: new Uint8Array([0]) } } }, MALFORMED_PAYLOAD],
      [{ payload: { case: "identityUpdate", value: { inboxId: "short" } } }, MALFORMED_PAYLOAD],
      [{ payload: { case: "identityUpdate", value: { inboxId: "00".repeat(32) } } }, INVALID_IDENTITY_UPDATE],
      [wrongText, INVALID_SIGNATURE],
      [await identityUpdate(inbox, [create(owner)]), INVALID_IDENTITY_UPDATE],
      [await identityUpdate(inbox, [claim("bob", owner)]), HANDLE_NOT_ALLOWED],
      [await identityUpdate(inbox, [claim("operator#0042", owner)]), HANDLE_NOT_ALLOWED],
    ]) {
      assert.deepEqual(await rejection(beside, envelope), [1, reason]);
    }
    const two = [
      await identityUpdate(inbox, [add(account(), owner)]),
      await identityUpdate(inbox, [revoke(key, owner)]),
    ];
    assert.deepEqual(await rejection(two[0], beside, two[1]), [2, INVALID_IDENTITY_UPDATE]);
    assert.equal((await read(identityTopic(inbox))).length, 1);
    assert.equal((await read(envelopes.groupTopic(group))).length, 0);
  });

  // API-230, IDENT-077, IDENT-078, IDENT-079, IDENT-091, IDENT-094
  test("a correctly signed identity update is rejected if released clients would reject it", async () => {
    const { owner, key, inbox } = await register();
    for (const [what, steps] of Object.entries({
      "an unknown kind": [changeRecovery({ ...owner, kind: 4 }, owner)],
      "a dot in a handle": [claim("nick.42", owner)],
      "a claim beside another action": [add(account(), owner), claim("nick", owner)],
      "recovery to a stranger": [changeRecovery(account(), owner)],
      "101 actions": Array(101).fill(revoke(key, owner)),
    })) {
      assert.deepEqual(await rejection(await identityUpdate(inbox, steps)), [0, INVALID_IDENTITY_UPDATE], what);
    }
    await publish(await identityUpdate(inbox, [...Array(99).fill(revoke(key, owner)), changeRecovery(owner, owner)]));
    assert.equal((await read(identityTopic(inbox))).length, 2);
  });

  // API-298
  test("a second handle claim within seven days fails with HANDLE_TOO_SOON", async () => {
    const { owner, inbox } = await register();
    const name = "soon";
    await publish(await identityUpdate(inbox, [claim(name, owner)]));
    assert.deepEqual(await rejection(await identityUpdate(inbox, [claim(`${name}#0077`, owner)])), [
      0,
      HANDLE_TOO_SOON,
    ]);
  });

  // API-297
  test("GetConfiguration reports the minimum length of a handle name", async () => {
    assert.equal((await client.configuration.getConfiguration({})).handles.minNameLength, 4);
  });

  // API-231
  test("an update signed by a wallet on an unreachable chain fails with UNAVAILABLE", async () => {
    const owner = wallet();
    const error = await expectFailure(async () => publish(await identityUpdate(inboxId(owner), [create(owner)])));
    assert.equal(error.code, Code.Unavailable);
    assert.equal((await read(identityTopic(inboxId(owner)))).length, 0);
  });

  // API-232
  test("concurrent updates to one inbox are stored or fail with ABORTED, and succeed on retry", async () => {
    const { owner, inbox } = await register();
    let left = await Promise.all(Array.from({ length: 6 }, () => identityUpdate(inbox, [add(installation(), owner)])));
    let stored = 1;
    while (left.length > 0) {
      const outcomes = await Promise.allSettled(left.map((update) => publish(update)));
      left = left.filter((_, index) => outcomes[index].status === "rejected");
      for (const { status, reason } of outcomes) {
        if (status === "rejected") assert.equal(reason.code, Code.Aborted);
      }
      const succeeded = outcomes.length - left.length;
      assert.ok(succeeded >= 1);
      stored += succeeded;
      assert.equal((await read(identityTopic(inbox))).length, stored);
    }
  });

  // API-296
  test("exactly one of several concurrent claims for the same handle succeeds", async () => {
    const contenders = await Promise.all(Array.from({ length: 8 }, register));
    const handle = "contested";
    const updates = await Promise.all(
      contenders.map(({ owner, inbox }) => identityUpdate(inbox, [claim(handle, owner)])),
    );
    const outcomes = await Promise.allSettled(
      updates.map((update) => connect(deployment.url).publish.publish({ envelopes: [update] })),
    );
    const winners = contenders.filter((_, index) => outcomes[index].status === "fulfilled");
    assert.equal(winners.length, 1);
    for (const { status, reason } of outcomes) {
      if (status === "rejected") assert.equal(publishError(reason).reason, HANDLE_TAKEN);
    }
    assert.deepEqual(await lookUp([handle, HANDLE]), [winners[0].inbox]);
  });

  // API-270
  test("a lookup returns the latest association, or the previous one once the latest is revoked", async () => {
    const owner = account();
    const inboxes = [0n, 1n].map((nonce) => inboxId(owner, nonce));
    for (const nonce of [0n, 1n]) {
      await publish(await identityUpdate(inboxes[Number(nonce)], [create(owner, nonce)]));
      assert.deepEqual(await lookUp([owner.checksummed, ETHEREUM]), [inboxes[Number(nonce)]]);
    }
    await publish(await identityUpdate(inboxes[1], [revoke(owner, owner)]));
    assert.deepEqual(await lookUp([owner.text.toUpperCase(), ETHEREUM], [account().text, ETHEREUM], [owner.text, 0]), [
      inboxes[0],
      undefined,
      inboxes[0],
    ]);
  });

  // API-299, API-281
  test("GetInboxIds rejects the whole request for an invalid handle or too many entries", async () => {
    for (const requests of [
      [
        { identifier: "fine", identifierKind: HANDLE },
        { identifier: "not fine", identifierKind: HANDLE },
      ],
      Array.from({ length: 251 }, () => ({ identifier: "0x00", identifierKind: ETHEREUM })),
    ]) {
      const error = await expectFailure(() => client.identity.getInboxIds({ requests }));
      assert.equal(error.code, Code.InvalidArgument);
    }
  });
});
