// @ts-nocheck
// Events involving a dishonest member (the liar), who announces posts, waits for replies, and then has different posts
// certified. The entries have the same structure as those in `events.mjs`.

import * as fc from "fast-check";
import { withContext } from "../../../web-client/ts/rules/content/post_context.ts";
import { unsignedPost } from "./conversation.mjs";
import { Engine } from "./engine.mjs";
import { pickOpenDevice, which } from "./events.mjs";
import { digestOf, createIdentity } from "./identity.mjs";
import { Process } from "./process.mjs";
import { SECOND } from "./scheduler.mjs";
import { USERS } from "./world.mjs";

const [ANN, BEN, CEM] = USERS;

/**
 * The ways in which the liar can cheat. Each function takes the pending posts, starting at one of the liar's, and
 * returns the posts to certify instead. The second post is also the liar's, because the real engine stops waiting for a
 * post only when a later post by the same author is certified. `forge` creates a post, generating any fields that are
 * not given.
 */
const LIES = {
  replaces: ([{ postId }, ...rest], forge) => [forge({ postId }), ...rest],
  reorders: ([first, second, ...rest]) => [second, first, ...rest],
  inserts: (posts, forge) => [forge(), ...posts],
  withholds: ([, ...rest]) => rest,
  /** Duplicates a post's content under a new id, because no engine certifies two posts with the same id. */
  repeats: ([first, second, ...rest], forge) => [first, second, forge({ content: first.content }), ...rest],
  /** Lets the replies overtake the liar's posts, as can happen in a group of four. */
  delays: (posts) =>
    posts.toSorted((one, other) => (one.author === posts[0].author) - (other.author === posts[0].author)),
};

/**
 * A dishonest agent that has no page. After lying, it stays online and keeps signing, so the other members can continue
 * the conversation.
 */
class Liar {
  #world;
  #side;

  constructor(world, devices) {
    this.#world = world;
    const engine = new Engine(world, createIdentity(`liar-${world.time.tick()}`));
    void new Process(engine);
    this.#side = engine.sideAt(`group:${devices.map(({ engine }) => engine.identity.agentName)}`);
    const { content, postId } = this.#forge();
    this.#side.send(content, postId);
  }

  get address() {
    return this.#side.topic.address;
  }

  get hasBegun() {
    return this.#side.certified > 0;
  }

  /**
   * Announces `count` posts without proposing them yet, and returns them. With `isLong`, the first post exceeds a
   * stranger's quota.
   */
  announce(count, { isLong } = {}) {
    const { topic } = this.#side;
    const posts = Array.from({ length: count }, (_, index) => this.#forge({ isLong: isLong && index === 0 }));
    for (const post of posts) this.#world.notePublished(post, this.#side);
    topic.notices.push(...posts);
    topic.published.push(...posts);
    topic.unproposed ??= posts[0];
    for (const side of topic.sides) side.syncSoon();
    return posts;
  }

  /** Applies `change` to the pending posts from `post` onwards, and then resumes certification. */
  lie(change, post) {
    const { topic } = this.#side;
    const waiting = topic.published.splice(topic.published.indexOf(post));
    topic.published.push(...change(waiting, (fields) => this.#forge(fields)));
    topic.hasLiar = true;
    this.propose();
  }

  propose() {
    const { topic } = this.#side;
    topic.unproposed = undefined;
    for (const side of topic.sides) side.syncSoon();
  }

  #forge({ postId, content, isLong } = {}) {
    const { time, limits } = this.#world;
    const { address, label } = this.#side.engine.identity;
    const name = `${label} offers ${time.tick()}`;
    const texts = isLong ? [name, "x".repeat(limits.strangerBytes)] : [name];
    const parts = texts.map((text) => ({ type: "text", text }));
    return unsignedPost(
      address,
      postId ?? `pst_${digestOf(name)}`,
      content ?? withContext(parts, { at: time.now, after: null }),
    );
  }
}

/** Runs `act` on each open device's page in turn, pausing so that each device sees the previous one's action. */
async function actInTurn(world, devices, act) {
  for (const device of devices) {
    await world.pass(2 * SECOND);
    if (device.isOpen) void act(device.page);
  }
  await world.pass(2 * SECOND);
}

function reload(device) {
  device.close();
  device.open();
}

export const LIAR_EVENTS = {
  /**
   * The liar changes its announced posts after the victims have replied. The first victim may be offline at the time.
   * Each victim then replies again and reloads the page.
   */
  lie: [
    2,
    {
      users: fc.constantFrom([ANN], [BEN], [ANN, BEN], [BEN, CEM]),
      which,
      // The larger count exceeds one page of rows.
      count: fc.constantFrom(2, 5),
      lie: fc.constantFrom(...Object.keys(LIES)),
      post: which,
      leaves: fc.boolean(),
    },
    async (world, { users, which, count, lie, post, leaves }) => {
      const devices = users.map((user) => pickOpenDevice(world, user, which));
      const liar = new Liar(world, devices);
      await actInTurn(world, devices, (page) => page.choose(liar.address, "accept"));
      if (!liar.hasBegun) return;
      const announced = liar.announce(count);
      await actInTurn(world, devices, (page) => page.write(liar.address));
      if (leaves) devices[0].close();
      liar.lie(LIES[lie], announced[post % (count - 1)]);
      await world.pass(SECOND);
      devices[0].open();
      await actInTurn(world, devices, (page) => page.write(liar.address));
      for (const device of devices) reload(device);
    },
  ],

  /**
   * The liar behaves honestly, in circumstances that could look like cheating. `writer` starts posting before its rows
   * have loaded, and may send more than a page of posts. `reader` has not accepted the liar, so the notice of a long
   * post exceeds its quota for strangers.
   */
  keepWord: [
    1,
    { users: fc.constantFrom([ANN, CEM], [BEN, ANN]), which, count: fc.constantFrom(1, 4), isLong: fc.boolean() },
    async (world, { users, which, count, isLong }) => {
      const [writer, reader] = users.map((user) => pickOpenDevice(world, user, which));
      const liar = new Liar(world, [writer, reader]);
      const write = (page) => page.write(liar.address);
      await actInTurn(world, [writer], (page) => Array.from({ length: count }, () => write(page)));
      await actInTurn(world, [reader], (page) => page.open(liar.address));
      if (!liar.hasBegun) return;
      reload(writer);
      liar.announce(2, { isLong });
      await actInTurn(world, [writer], write);
      liar.announce(1);
      await world.pass(SECOND);
      liar.propose();
    },
  ],
};
