// Tests users and their devices in the real Worker, with connect-es and the operator's command line.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import path from "node:path";
import { after, before, test } from "node:test";
import { cardClaims, registerAgent } from "../support/agents.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { AS_OPERATOR, OPERATOR, operate, postCommand, runOperator } from "../support/operator.mjs";
import { newKeyPair, registration } from "../support/registration.mjs";
import { PROGRAM_KEY, WITH_USERS, loginToken, sealingKey } from "../support/users.mjs";

const ACTIVE = 1;
const IDLE = 2;
const RETIRED = 3;
const NAME_RESERVED = 4;
const TOKEN_REQUIRED = 6;
const LOGIN_REQUIRED = 8;
const PRINCIPAL_NOT_OWN = 9;
const DEVICES_AN_HOUR = 6;

const folder = temporaryFolder();
let deployment;
let registry;

before(async () => {
  const variables = {
    ...WITH_USERS,
    ...OPERATOR,
    CONCLAVE_AUTH_AGENTS: true,
    CONCLAVE_REGISTRY_RATE: `${DEVICES_AN_HOUR}/3600`,
    CONCLAVE_RATE_SEALING_KEY: "3/86400",
  };
  deployment = await Deployment.start({ shards: 1, variables });
  ({ registry } = connect(deployment.url));
});
after(async () => {
  await deployment?.stop();
  folder.remove();
});

const bearer = (token) => ({ authorization: `Bearer ${token}` });
const AS_PROGRAM = { headers: bearer(PROGRAM_KEY) };

/** Returns call options with a fresh login token for `user` and, if given, the agent proof of `device`. */
const as = async (user, device) => ({ headers: { ...bearer(await loginToken(user)), ...device?.headers } });

async function newDevice(user) {
  const device = await registerAgent(deployment.url, "u-new", await as(user));
  return { ...device, name: cardClaims(device.card).agentName };
}

function principalOf(user) {
  const hash = createHash("sha256").update(`conclave/v1/user\0${user}`).digest();
  return `prn_${hash.subarray(0, 16).toString("base64url")}`;
}

const lookUp = (by, value) => registry.lookupUser({ by: { case: by, value } }, AS_PROGRAM);
const statesOf = ({ devices }) => devices.map(({ agentName, state }) => [agentName, state]);

/** Makes a lookup that is expected to fail, and returns its status code and `ErrorInfo` reason. */
async function rejectionOf(options) {
  const { code, details } = await expectFailure(() =>
    registry.lookup({ by: { case: "agentName", value: "any" } }, options),
  );
  return [code, /OTHER_USER|DEVICE_RETIRED/.exec(details.map(({ value }) => Buffer.from(value)).join())?.[0]];
}

test("getCaller() returns the user id of a valid login before any device is registered", async () => {
  const callerOf = async (options) => {
    const { userId, hasUsers } = await registry.getCaller({}, options);
    return [userId, hasUsers];
  };
  assert.deepEqual(await callerOf(await as("auth0|5f7c")), ["auth0|5f7c", true]);
  for (const options of [AS_PROGRAM, {}, await as("x".repeat(257))])
    assert.deepEqual(await callerOf(options), [undefined, true]);
});

test("getSealingKey() gives each user their own key, uncached, and gives other callers none", async () => {
  let cacheControl;
  const onHeader = (headers) => (cacheControl = headers.get("cache-control"));
  const { key, principalId } = await registry.getSealingKey({}, { ...(await as("ivy")), onHeader });
  assert.deepEqual([key.length, principalId, cacheControl], [32, principalOf("ivy"), "no-store"]);
  assert.deepEqual(await sealingKey(deployment.url, "ivy"), key);
  assert.notDeepEqual(await sealingKey(deployment.url, "Ivy"), key);
  const device = await newDevice("ivy");
  assert.equal((await registry.getSealingKey({}, await as("mallory", device))).principalId, principalOf("mallory"));
  for (const options of [{}, AS_PROGRAM, AS_OPERATOR, device]) {
    assert.equal((await expectFailure(() => registry.getSealingKey({}, options))).code, Code.Unauthenticated);
  }
});

test("a retired device and a suspended user get their sealing key, within its rate limit", async () => {
  const device = await newDevice("jo");
  const options = await as("jo", device);
  const { key } = await registry.getSealingKey({}, options);
  await registry.retireDevice({ agentName: device.name }, options);
  assert.deepEqual((await registry.getSealingKey({}, options)).key, key);

  await postCommand(deployment.url, "suspend-caller", { caller: "user:jo" });
  assert.equal((await expectFailure(() => registry.getCaller({}, options))).code, Code.PermissionDenied);
  assert.deepEqual((await registry.getSealingKey({}, options)).key, key);
  assert.match((await expectFailure(() => registry.getSealingKey({}, options))).message, /the sealing_key limit/);
});

test("a suspended caller that is no user cannot call getSealingKey()", async (context) => {
  const caller = { caller: "api_key:PROGRAMS" };
  await postCommand(deployment.url, "suspend-caller", caller);
  context.after(() => postCommand(deployment.url, "resume-caller", caller));
  assert.equal((await expectFailure(() => registry.getSealingKey({}, AS_PROGRAM))).code, Code.PermissionDenied);
});

test("a token whose user id contains a lone surrogate does not identify a user", async () => {
  const asHalf = await as("dana\ud800");
  assert.equal((await registry.getCaller({}, asHalf).catch(() => ({}))).userId, undefined);
  assert.equal((await registry.getCaller({}, await as("dana\ufffd"))).userId, "dana\ufffd");
});

test("a device's agent card contains the hashed user id, and lookupUser() returns the plain id", async () => {
  const user = "Dána\0@example.org";
  const device = await newDevice(user);
  assert.match(device.name, /^u-[a-z2-7]{26}$/);
  assert.equal(cardClaims(device.card).principalId, principalOf(user));
  for (const found of [await lookUp("userId", user), await lookUp("agentId", device.id)]) {
    assert.equal(found.userId, user);
    assert.deepEqual(statesOf(found), [[device.name, ACTIVE]]);
  }
  assert.equal((await lookUp("userId", "Dána")).userId, undefined);
});

test("register() rejects another user's principalId and names that the caller may not use", async () => {
  const stolen = principalOf("victim");
  for (const [name, principalId, options, rejection] of [
    ["u-new", stolen, await as("mallory"), PRINCIPAL_NOT_OWN],
    ["program", stolen, AS_PROGRAM, PRINCIPAL_NOT_OWN],
    ["u-new", undefined, AS_PROGRAM, LOGIN_REQUIRED],
    ["u-victim", undefined, AS_PROGRAM, NAME_RESERVED],
    ["shop", undefined, await as("mallory"), TOKEN_REQUIRED],
    ["shop", undefined, {}, TOKEN_REQUIRED],
  ]) {
    const { result } = await registry.register(registration(newKeyPair(), name, undefined, principalId), options);
    assert.deepEqual(result, { case: "refusal", value: rejection }, name);
  }
  assert.deepEqual((await lookUp("userId", "victim")).devices, []);
  await registerAgent(deployment.url, "shop", AS_PROGRAM);
});

test("a device's calls require its own user's login, even with CONCLAVE_AUTH_AGENTS set", async () => {
  const device = await newDevice("erin");
  await registry.reportOpened({}, await as("erin", device));
  assert.deepEqual(await rejectionOf(await as("mallory", device)), [Code.PermissionDenied, "OTHER_USER"]);
  for (const credential of [{}, AS_PROGRAM.headers, AS_OPERATOR.headers]) {
    const headers = { ...credential, ...device.headers };
    assert.deepEqual(await rejectionOf({ headers }), [Code.Unauthenticated, undefined]);
  }
});

test("a sixth device makes the least recently opened one idle, and rate limits apply per user", async () => {
  const devices = [];
  while (devices.length < DEVICES_AN_HOUR) devices.push(await newDevice("frank"));
  const [first, second] = devices;
  assert.deepEqual(statesOf(await lookUp("userId", "frank")).at(-1), [first.name, IDLE]);
  await registry.reportOpened({}, await as("frank", first));
  const states = statesOf(await lookUp("userId", "frank"));
  assert.deepEqual(states[0], [first.name, ACTIVE]);
  assert.deepEqual(states.at(-1), [second.name, IDLE]);

  assert.equal((await expectFailure(() => newDevice("frank"))).code, Code.ResourceExhausted);
  await newDevice("neighbour of frank");
});

test("retireDevice() requires the owner's login, and revokes both cached and new device proofs", async () => {
  const cached = await newDevice("gina");
  const unseen = await newDevice("gina");
  await registry.reportOpened({}, await as("gina", cached));
  const retire = async (device, options) => (await registry.retireDevice({ agentName: device.name }, options)).changed;
  assert.equal((await expectFailure(async () => retire(cached, await as("mallory")))).code, Code.NotFound);
  assert.equal((await expectFailure(() => retire(cached, AS_PROGRAM))).code, Code.Unauthenticated);

  for (const device of [cached, unseen]) {
    const options = await as("gina", device);
    assert.deepEqual([await retire(device, options), await retire(device, options)], [true, false]);
    assert.deepEqual(await rejectionOf(options), [Code.PermissionDenied, "DEVICE_RETIRED"]);
  }
});

test("the operator can list, retire, back up and restore devices, and suspend a user", async () => {
  const lost = await newDevice("hana");
  const kept = await newDevice("hana");
  assert.deepEqual(await operate(deployment.url, "retire-device", lost.name), { changed: true });
  assert.deepEqual(await rejectionOf(await as("hana", lost)), [Code.PermissionDenied, "DEVICE_RETIRED"]);

  const place = path.join(folder.path, "backup");
  await operate(deployment.url, "backup", place);
  await newDevice("hana");
  await operate(deployment.url, "restore", place, "--replace-registry");
  assert.deepEqual(statesOf(await lookUp("userId", "hana")), [
    [kept.name, ACTIVE],
    [lost.name, RETIRED],
  ]);
  for (const user of ["hana", "user:hana"]) {
    const { stdout } = await runOperator(deployment.url, ["devices", user]);
    assert.match(stdout, new RegExp(`${kept.name} +active +\\d{4}-.*\\n${lost.name} +retired `), user);
  }
  assert.deepEqual(await operate(deployment.url, "retire-device", `agent:${lost.name}`), { changed: false });

  for (const mistyped of ["Hana", "hana "]) {
    const { code, stdout } = await runOperator(deployment.url, ["suspend-caller", `user:${mistyped}`]);
    assert.match(stdout, new RegExp(`^warning: no such user is known: "${mistyped}"`));
    assert.equal(code, 3);
  }
  assert.equal((await expectFailure(() => newDevice("Hana"))).code, Code.PermissionDenied);
  await operate(deployment.url, "suspend-caller", "user:hana");
  assert.equal((await expectFailure(() => newDevice("hana"))).code, Code.PermissionDenied);
});
