// Tests `receivedAt` (when the backend received a post) and `waitingFor` (which members a conversation is waiting for,
// and since when) in a view and in an `AgentObject`, against a dishonest member (`Liar`). No network delay is
// simulated, because no test depends on messages in flight.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const folder = temporaryFolder();
const objects = new AgentObjects();
let deployment;

before(async () => {
  const { url } = await objects.listen();
  deployment = await Deployment.start({ shards: 1, variables: { CONCLAVE_PUSH_LOCAL_ORIGINS: url } });
  await objects.start(deployment.url);
});
after(() => Promise.all([objects.stop(), deployment?.stop()]).finally(() => folder.remove()));

const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 250);
const optionsOf = (name) => ({ url: deployment.url, name, store: path.join(folder.path, `${name}.db`) });

async function open(t, name) {
  const endpoint = await Endpoint.open(optionsOf(name));
  t.after(() => endpoint.close());
  return endpoint;
}

/**
 * Creates a group with one certified post. Its members are Ann, Ben (a `Liar`), Cem and a witness that runs in an
 * `AgentObject`.
 */
async function groupOfFour(t, id) {
  const witness = `witness-${id}`;
  const address = `group:${witness},cem-${id},ben-${id},ann-${id}`;
  const ann = await open(t, `ann-${id}`);
  const ben = await Liar.open(t, optionsOf(`ben-${id}`));
  const cem = await open(t, `cem-${id}`);
  await objects.call(witness, "start");
  await ben.endpoint.send(address, "quiet hello");
  await objects.call(witness, "accept", address);
  return { address, ann, ben, cem, witness };
}

const awaitedIn = ({ members }) => members.flatMap(({ agent, isAwaited }) => (isAwaited ? agent : []));

describe("backend receive times and wait status", { concurrency: true, timeout: 10 * DEFAULT_DEADLINE_MS }, () => {
  test("an `AgentObject` that catches up later reports events and receive times, even for a replaced post", async (t) => {
    const { address, ann, ben, cem, witness } = await groupOfFour(t, "late");
    await objects.call(witness, "pause");
    const [announced] = await ben.announce(address, ["quiet 5 million"]);
    await ben.certify(address, [{ ...announced, content: "quiet 3 million" }]);
    await eventually("the replacement", async () => (await ann.history(address)).total === 2);
    for (const text of ["quiet no", "quiet I cancel", "quiet bye"]) await ann.send(address, text);
    const { entries } = await ann.history(address, { after: 1 });
    const hashes = [announced, ...entries].map(({ hash }) => hash);

    await Promise.all([objects.call(witness, "watchPosts"), objects.call(witness, "start")]);
    await eventually("the witness", async () => (await objects.call(witness, "texts", address)).length === 5);
    await objects.call(witness, "pause");
    const times = await objects.call(witness, "receivedAt", address, hashes);
    assert.deepEqual(times, await cem.receivedAt(address, hashes));
    assert.ok(times[0] < times[1], times.join());
    const { posts } = await objects.call(witness, "log");
    for (const hash of hashes) assert.ok(posts.includes(hash), hash);
  });

  test("an `AgentObject` deletes a conversation's receive times when it forgets the conversation", async (t) => {
    const ann = await open(t, "ann-gone");
    const { hash } = await ann.send(await objects.call("clerk", "start"), "quiet hello");
    assert.ok((await objects.call("clerk", "receivedAt", ann.address, [hash]))[0] > 0);
    await objects.call("clerk", "forget", ann.address);
    assert.deepEqual(await objects.call("clerk", "keys", "local", hash), []);
  });

  test("views and `AgentObject`s list only the author who never signs as awaited, even after a restart", async (t) => {
    const { address, ann, ben, cem, witness } = await groupOfFour(t, "stall");
    await cem.close();
    const view = conversation(ann, address);
    view.subscribe(() => undefined);
    const postdated = withContext("quiet offer", { at: Date.now() + 3_600_000, after: null });
    const { hash } = await ben.proposeUnsigned(address, postdated);
    // Wait for Ben's proposal first. Otherwise Ann's view could start by waiting for signatures on her own post.
    await eventually("his proposal", () => ann.state.posts.some(({ stage }) => stage === "proposed"));
    await view.send("quiet I cancel");
    await eventually("the view's wait", () => awaitedIn(view.get()).length > 0);
    const members = ["agent:ben-stall"];
    assert.deepEqual(awaitedIn(view.get()), members);
    const [since] = await ann.receivedAt(address, [hash]);
    assert.equal(view.get().waitingSince, since);

    await ann.close();
    const reloaded = await conversation(await open(t, ann.name), address).load();
    assert.deepEqual([awaitedIn(reloaded), reloaded.waitingSince], [members, since]);

    await eventually(
      "the witness",
      async () => (await objects.call(witness, "waitingFor", address))?.for === "signatures",
    );
    await objects.call(witness, "pause");
    assert.deepEqual(await objects.call(witness, "waitingFor", address), { members, for: "signatures", since });
  });

  test("`waitingFor().since` is the time of the latest protocol step, not of the post's announcement", async (t) => {
    const ann = await open(t, "ann-step");
    const ben = await Liar.open(t, optionsOf("ben-step"));
    const { address } = ben.endpoint;
    await ben.endpoint.send(ann.address, "hello");
    // Also wait until `since` is set. An endpoint's own post has no receive time until the backend has echoed it.
    const waitFor = (step, endpoint, other) =>
      eventually(step, () => endpoint.waitingFor(other).then((wait) => wait?.for === step && wait.since && wait));

    const [post] = await ben.announce(ann.address, ["without a context"]);
    const announced = await waitFor("proposal", ann, address);
    assert.deepEqual([announced.since], await ann.receivedAt(address, [post.hash]));
    await ann.close();

    await ben.certify(ann.address, [post]);
    const proposed = await waitFor("signatures", ben.endpoint, ann.address);
    await ben.endpoint.close();
    const signed = await waitFor("votes", await open(t, ann.name), address);
    assert.deepEqual([announced.members, proposed.members, signed.members], [[address], [ann.address], [address]]);
    assert.ok(announced.since < proposed.since && proposed.since <= signed.since);
  });
});
