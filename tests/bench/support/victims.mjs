// Measures the posts of a victim and of a bystander before and during the attacks of decision 0024. The endpoints run in Node, and
// the deployment has its default rates, which are what these attacks try to spend. Start at `measureVictims`.

import { DatabaseSync } from "node:sqlite";
import { setTimeout as sleep } from "node:timers/promises";
import { fillGroupTopic, fillInvitationTopic, registerBeyond } from "../../support/attacks/force_downloads.mjs";
import { leaveFirstPosts } from "../../support/attacks/leave_first_posts.mjs";
import { prepareRequests } from "../../support/attacks/repeat_catch_up.mjs";
import { connect } from "../../support/clients.mjs";
import { Machine, RUNTIMES, send } from "../../support/machine.mjs";
import { lookUp } from "../../support/private_topics.mjs";
import { report, reportValue } from "./figures.mjs";
import { median } from "./load.mjs";

const QUIET_MS = 1_500;
const ATTACK_MS = 5_000;
/** A post that takes longer counts as lost. */
const POST_MS_MAX = 20_000;
/** How many times its usual time a post may take. */
const RATIO_MAX = 2;
/** The first byte of an id in the lowest eighth is below the one, and in the highest eighth it is at least the other. */
const [LOW_ID, HIGH_ID] = [32, 224];
const MIB = 1 << 20;

const machine = new Machine(RUNTIMES.Node);

/** A function for `Member.run`. Returns the milliseconds of one post, or `null` if it was not certified in time. */
const timePost = async (endpoint, [to, withinMs]) => {
  const begin = performance.now();
  return endpoint.send(to, "hello", { signal: AbortSignal.timeout(withinMs) }).then(
    () => performance.now() - begin,
    () => null,
  );
};

const post = async (member, to) => (await member.run(timePost, [`agent:${to}`, POST_MS_MAX])) ?? Infinity;

/**
 * Lets the members post to the friend in turn, at least three times each, and returns the mean time of each member. One post
 * runs at a time, so that a slow machine builds no queue. The mean shows a single stall, which a median would hide.
 */
async function meansMs(members, durationMs) {
  const sums = members.map(() => 0);
  let rounds = 0;
  for (const end = performance.now() + durationMs; rounds < 3 || performance.now() < end; rounds += 1) {
    for (const [at, member] of members.entries()) sums[at] += await post(member, "friend");
  }
  return sums.map((sum) => sum / rounds);
}

function reportTime(what, floor, backend) {
  report({ what, floor, backend, ratio: backend / floor, goal: RATIO_MAX, unit: "ms", digits: 0 });
}

/** Opens an agent that has exchanged posts with `friend`. */
async function openWarm(name, options) {
  const member = await machine.member(name, { known: ["agent:friend"], ...options });
  for (let posts = 0; posts < 5; posts += 1) await post(member, "friend");
  return member;
}

/** Opens a victim whose id is neither low nor high, so that a stranger soon finds names on either side of it. */
async function openVictim(prefix, options) {
  for (let number = 0; ; number += 1) {
    const member = await machine.member(`${prefix}-${number}`);
    const card = await lookUp(machine.url, `${prefix}-${number}`);
    await member.close();
    if (card.idBytes[0] >= LOW_ID && card.idBytes[0] < HIGH_ID)
      return { card, member: await openWarm(card.name, options) };
  }
}

/** Measures the victim's and the bystander's posts to the friend, and returns a function that compares later ones with them. */
async function quietTimes(victim, bystander) {
  const floors = await meansMs([victim, bystander], QUIET_MS);
  return async (title, attacked = victim) => {
    const times = await meansMs([attacked, bystander], ATTACK_MS);
    for (const [at, who] of ["the victim's", "a bystander's"].entries())
      reportTime(`${title}: ${who} post to a friend, against none`, floors[at], times[at]);
  };
}

/** Repeats `step` with pauses of `everyMs` until `work` has ended. */
async function during(work, everyMs, step) {
  let isOver = false;
  const ended = work.finally(() => (isOver = true));
  for (; !isOver; await sleep(everyMs)) await step();
  await ended;
}

async function nameSecrets(bystander) {
  const { card, member } = await openVictim("renamed");
  const compare = await quietTimes(member, bystander);
  const nameSecret = await fillGroupTopic({ url: machine.url, victim: card, bytes: 47 * MIB });
  await during(compare("47 MiB of junk on a group's topic, and two secrets named in turn"), 500, nameSecret);
  await member.kill();
}

async function floodAbsent(bystander) {
  const absent = await openWarm("absent");
  const compare = await quietTimes(absent, bystander);
  await absent.close();
  await fillInvitationTopic({ url: machine.url, victim: await lookUp(machine.url, "absent"), bytes: 90 * MIB });
  const returned = await machine.member("absent");
  await compare("90 MiB of junk on an absent agent's invitation topic, when it returns", returned);
  await returned.kill();
}

/** The bytes of all envelopes on a topic. */
async function storedBytes(topic) {
  const { query } = connect(machine.url);
  let [bytes, cursor] = [0, undefined];
  for (;;) {
    const { envelopes } = await query.query({ queries: [{ topic, cursor }] });
    if (envelopes.length === 0) return bytes;
    for (const { envelope } of envelopes) bytes += envelope.payload.value.data.length;
    cursor = envelopes.at(-1).meta.cursor;
  }
}

/** Begins a conversation with a long post, gets a reply, and takes its own key out of its store. */
async function becomeKnown(victim, member) {
  const attacker = await machine.member("asker", { store: "asker.db" });
  const { postId } = await attacker.run(send, [`agent:${victim}`, "x".repeat(32_000)]);
  await member.run(send, ["agent:asker", "a reply"]);
  const proven = await attacker.run(
    async (endpoint, [to, postId]) => {
      const { signatures } = await endpoint.proof(to, postId);
      const { membershipHash } = (await endpoint.history(to)).entries[0];
      return { membershipHash, signed: signatures.get(endpoint.address) };
    },
    [`agent:${victim}`, postId],
  );
  await attacker.close();
  using store = new DatabaseSync(machine.file("asker.db"));
  const rows = store.prepare("SELECT CAST(value AS TEXT) AS text FROM local").all();
  const { seed } = JSON.parse(rows.find(({ text }) => text.includes('"seed"')).text);
  return { ...proven, seed: Buffer.from(seed, "base64url"), attacker: await lookUp(machine.url, "asker") };
}

async function repeatRequest(bystander) {
  const member = await openWarm("asked");
  const known = await becomeKnown("asked", member);
  const { topic, ask } = prepareRequests({ url: machine.url, victim: await lookUp(machine.url, "asked"), ...known });
  const compare = await quietTimes(member, bystander);
  let askedBytes = await storedBytes(topic);
  const title = "one catch-up request, repeated 20 times a second";
  await during(compare(title), 50, async () => (askedBytes += await ask()));
  const answeredBytes = (await storedBytes(topic)) - askedBytes;
  if (answeredBytes === 0) throw new Error("the victim answered nothing, so the requests are malformed");
  reportValue(`${title}: the victim's answers`, answeredBytes / MIB, "MiB", 2.1);
  await member.kill();
}

/** The strangers' share and the number of names are cut down, to keep the run short. */
async function leaveUnfinished(bystander) {
  const { card, member } = await openVictim("filled", { shareBytes: { allStrangers: 4 * MIB } });
  const { url } = machine;
  const greeter = await machine.member("greeter");
  const greet = async (round) => {
    const times = await greeter.run(
      async (_, [url, to, round, withinMs], { Endpoint }) => {
        const times = [];
        for (let number = 0; number < 3 && !times.includes(null); number += 1) {
          const newcomer = await Endpoint.open({ url, name: `newcomer-${round}-${number}` });
          const [begin, signal] = [performance.now(), AbortSignal.timeout(withinMs)];
          times.push(
            await newcomer.send(to, "hello", { signal }).then(
              () => performance.now() - begin,
              () => null,
            ),
          );
          await newcomer.close();
        }
        return times;
      },
      [url, `agent:${card.name}`, round, POST_MS_MAX],
    );
    return times.includes(null) ? Infinity : median(times);
  };
  const [floor, compare] = [await greet("before"), await quietTimes(member, bystander)];
  // With high ids for the absent, the stranger is nearly always one of the first two, and need not wait for the secret.
  const absent = await registerBeyond(url, 11, { lowest: { idBytes: Buffer.of(HIGH_ID) } });
  const names = absent.map(({ name }) => name);
  await greeter.run(leaveFirstPosts, {
    url,
    victim: card.name,
    names: 14,
    absent: [names.slice(1), names.slice(0, -1)],
  });
  const title = "14 names leave first posts of 32 KB unfinished, in a share of 4 MiB";
  await compare(title);
  reportTime(`${title}: a new contact's first post, against none`, floor, await greet("after"));
}

export async function measureVictims() {
  await machine.start({ CONCLAVE_REGISTRY_RATE: "unlimited", CONCLAVE_OPEN: true }, { direct: true });
  try {
    const friend = await machine.member("friend");
    // The friend knows everybody who writes to it, so that none of their posts is paced there.
    void friend.run(async (endpoint) => {
      for await (const { message, standing, acknowledge } of endpoint.messages()) {
        if (standing === "stranger") await endpoint.accept(message.address);
        await acknowledge();
      }
    });
    const bystander = await openWarm("bystander");
    for (const attack of [nameSecrets, floodAbsent, repeatRequest, leaveUnfinished]) await attack(bystander);
  } finally {
    await machine.stop();
  }
}
