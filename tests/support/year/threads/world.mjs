// @ts-nocheck
// The members of two threads, and the record that the checkers read. The record has only what people did and saw, and what was
// published. It knows a message by its text, and never looks into a store.

import { readContent } from "../../../../target/client-package/dist/rules/content/read.js";
import { SOON } from "../checkers.mjs";
import { MINUTE } from "../scheduler.mjs";
import { USERS, World } from "../world.mjs";
import { MemberDevice } from "./device.mjs";
import { hashOf, readExport } from "./files.mjs";
import { Liar } from "./liar.mjs";

export class ThreadWorld extends World {
  /** `living`; `returned` when every device is back and has been read; `resting` when nothing is left to do. */
  phase = "living";
  /** When the members had their first devices. */
  beganAt;
  /**
   * By text. Each has its `subject`, and the `device` that wrote it, which for the liar is `undefined`. `storedAt` is set when `send`
   * has resolved, and `sentAt` when the device has been online long enough since. The first post sets `hash`, `content` and `payload`.
   */
  messages = new Map();
  /** Everything that was published: the `post`, its `signal`, the `texts` of its messages, `to` and `at`. */
  posts = [];
  /** Each call of `shareHistory`: the `device` that made it, the one it is `for`, the `subject`, and the `texts` that it showed. */
  consents = [];
  /** The exports, as `files.mjs` reads them. */
  files = [];
  /** A blob is read in a later turn of Node's loop, so only while the time stands still. */
  unreadExports = [];
  /** The texts that two messages have. */
  repeated = [];

  constructor({ members, consent, ...setup }, options) {
    super(setup, options);
    Object.assign(this, { members, consent });
    /** The honest users. */
    this.people = members.filter((member) => USERS.slice(0, -1).includes(member));
    this.liar = members.includes(USERS.at(-1)) ? new Liar(this, USERS.at(-1)) : undefined;
  }

  /** The honest devices that can be opened and used. */
  get usable() {
    return this.devices.filter(({ isCleared, isRetired }) => !isCleared && !isRetired);
  }

  get subjectsInUse() {
    return new Set(this.messages.values().map(({ subject }) => subject));
  }

  /** The published messages of a thread, oldest first. */
  publishedIn(subject) {
    return [...this.messages.values()].filter((message) => message.subject === subject && message.hash);
  }

  /** The posts to an agent that have a message: with `how`, only in a post of its `author`, or in a `transfer`. */
  postsWith({ text }, to, how) {
    const isRight = ({ signal }) => how === undefined || (how === "author" ? !signal : signal?.transfer);
    return this.posts.filter((one) => one.to === to && one.texts.includes(text) && isRight(one));
  }

  addDevice(user) {
    const device = new MemberDevice(this, user, `${user.slice("user:".length)}-${this.devicesOf(user).length}`);
    this.devices.push(device);
    device.open();
    return device;
  }

  /** The texts that are old for a device which registers now: they are sent, and its user has written or certified them. */
  oldTextsFor(user) {
    const isCertified = ({ post, to }) =>
      this.engines.get(to).identity.user === user && this.engines.get(post.author).sideWith(to).isCertified(post);
    const certified = this.posts.filter((one) => !one.signal && isCertified(one)).flatMap(({ texts }) => texts);
    const isOld = ({ text, device, sentAt }) => sentAt && (device.user === user || certified.includes(text));
    return new Set([...this.messages.values()].filter(isOld).map(({ text }) => text));
  }

  notePublished(post, to) {
    const { message, signal } = readContent(post.content);
    const contents = message ? [post.content] : (signal?.messages ?? []);
    const texts = contents.map((content) => this.noteContent(content).text);
    const [author, reader] = [post.author, to].map((address) => this.engines.get(address).identity.label);
    const detail = signal?.kind === "want" ? JSON.stringify(signal.hashes) : (signal?.digest ?? texts.join(", "));
    this.trace?.(`${author} posts to ${reader}: ${signal?.kind ?? ""} ${detail}`);
    const published = { post, signal, texts, to, at: this.time.now };
    this.posts.push(published);
    this.liar?.hear(published);
  }

  /** Returns the record of a signed message. Those of the shop and of the liar begin here. */
  noteContent(content) {
    const [{ text }, { payload }] = [content[0], content.at(-1).value.statement];
    const ofShop = payload.by === this.shop.address && { device: this.shop, storedAt: this.time.now };
    const message = this.messages.get(text) ?? { text, subject: payload.thread.subject, ...ofShop };
    const hash = hashOf(payload);
    if ((message.hash ?? hash) !== hash) this.repeated.push(text);
    this.messages.set(text, Object.assign(message, { hash, content, payload }));
    return message;
  }

  async beforeCheck() {
    const { now } = this.time;
    for (const device of this.devices)
      device.activeSince =
        this.registry.stateOf(device.address) === "active" ? Math.min(device.activeSince, now) : Infinity;
    for (const work of [...this.messages.values(), ...this.consents]) {
      if (work.sentAt || !(now > Math.max(work.storedAt, work.device?.engine.onlineSince) + SOON)) continue;
      work.sentAt = now;
      // A device list may be a minute old.
      work.audience = this.devices.filter(({ activeSince }) => activeSince < work.storedAt - MINUTE);
    }
    for (const { blob, ...facts } of this.unreadExports.splice(0))
      this.files.push({ ...facts, ...readExport(this, await blob.text()) });
  }
}
