// @ts-nocheck
// A member who announces posts, waits for the replies, and then has other posts certified. The entries have the form of
// those in `events.mjs`.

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
 * Each gets the waiting posts from one of his on, and returns those to certify. The second is his too: the real engine
 * stops waiting for a post only when a later one of its author is certified. `forge` makes a post, with the given
 * fields or new ones.
 */
const LIES = {
  replaces: ([{ postId }, ...rest], forge) => [forge({ postId }), ...rest],
  reorders: ([first, second, ...rest]) => [second, first, ...rest],
  inserts: (posts, forge) => [forge(), ...posts],
  withholds: ([, ...rest]) => rest,
  /** No engine certifies two posts under one id, so only the content is the same. */
  repeats: ([first, second, ...rest], forge) => [first, second, forge({ content: first.content }), ...rest],
  /** The replies overtake his posts, as they can among four members. */
  delays: (posts) =>
    posts.toSorted((one, other) => (one.author === posts[0].author) - (other.author === posts[0].author)),
};

/** A program without a page. After his lie he stays online and signs, so the others can talk on. */
class Liar {
  #world;
  #side;

  /** Begins a conversation with these devices. */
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

  /** Returns the posts. He proposes none of them yet. With `isLong`, the first exceeds a stranger's quota. */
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

  /** Changes the waiting posts from this one on, and goes on. */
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

/** Lets each device act, with time to see what the one before has done. */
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
  /** The first victim may be away while he lies. Each replies again afterwards, and then reloads her page. */
  lie: [
    2,
    {
      users: fc.constantFrom([ANN], [BEN], [ANN, BEN], [BEN, CEM]),
      which,
      // The larger count is more than a page.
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
   * He is honest, but it may not look so. She first writes before her rows have loaded, perhaps more than a page. The
   * third member has not accepted him, and so has no room for the notice of a long post.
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
