// @ts-nocheck
// The member who lies. He runs no `app/`, and writes each post himself. He knows every published message, but has only his own keys.

import { helloContent } from "../../../../target/client-package/dist/rules/approvals/format.js";
import { messageContent, signalContent } from "../../../../target/client-package/dist/rules/messages/message.js";
import { Engine } from "../engine.mjs";
import { digestOf, identityOf } from "../identity.mjs";
import { Process } from "../process.mjs";
import { DAY } from "../scheduler.mjs";
import { digestOfAll, fileOf, hashOf } from "./files.mjs";

export class Liar {
  /** By address: each of his devices, with the `oldTexts` that it must not get. */
  devices = new Map();
  #world;
  #user;
  /** His newest device. */
  #engine;
  #count = 0;
  /** His messages that somebody lacks. */
  #withheld = [];
  /** The confirmations that he was sent. */
  #confirmations = [];

  constructor(world, user) {
    [this.#world, this.#user] = [world, user];
    this.addDevice();
  }

  addDevice() {
    const [world, label] = [this.#world, `mal-${this.devices.size}`];
    const oldTexts = this.devices.size === 0 ? new Set() : world.oldTextsFor(this.#user);
    this.#engine = new Engine(world, identityOf(label, this.#user));
    this.devices.set(this.#engine.address, { label, user: this.#user, oldTexts });
    // It keeps the engine online.
    new Process(this.#engine);
  }

  /** The other members' devices, and the shop if it is a member. */
  get #others() {
    const { members, shop, usable } = this.#world;
    return [...usable, ...(members.includes(shop.address) ? [shop] : [])].map(({ address }) => address);
  }

  /** He confirms whatever an exporter has, so that only the honest members can make its file yellow. */
  hear({ post, signal, to }) {
    if (signal?.kind !== "confirmation" || !this.devices.has(to)) return;
    const { user, address } = this.#world.engines.get(post.author).identity;
    this.#confirmations.push({ ...signal, from: user ?? address });
    this.#signal([post.author], this.#confirmation(signal));
  }

  /** `lie` is `none`, `withhold`, `favour`, `equivocate`, `backdate`, `backdate-first`, `invent` or `miscount`. */
  write(subject, lie, favoured = this.#others[this.#world.time.draw(this.#others.length)]) {
    const [all, { now, draw }] = [this.#world.publishedIn(subject), this.#world.time];
    const named = new Set(all.flatMap(({ payload }) => payload.parents));
    const parents = all.flatMap(({ hash }) => (named.has(hash) ? [] : hash));
    const truth = { parents, had: all.length, at: now };
    const claims = {
      backdate: { at: now - DAY },
      "backdate-first": { at: now - DAY, parents: [], had: 0 },
      invent: { parents: [...parents, digestOf(`${now}`)] },
      miscount: { had: draw(all.length + 2) },
    };
    const message = this.#sign(subject, { ...truth, ...claims[lie] });
    const rest = this.#others.filter((other) => other !== favoured);
    const receivers = { withhold: [], favour: [favoured], equivocate: [favoured] }[lie] ?? this.#others;
    this.#post(favoured ? receivers : [], message.content);
    if (receivers.length < this.#others.length) this.#withheld.push(message);
    if (lie === "equivocate") {
      this.#withheld.push(this.#sign(subject, truth));
      this.#post(rest, this.#withheld.at(-1).content);
    }
  }

  /** Gives everybody what he has withheld. `how` is `post`, `repair` or `transfer`. */
  reveal(how) {
    for (const message of this.#withheld.splice(0))
      if (how === "post") this.#post(this.#others, message.content);
      else this.#history(this.#others, message.subject, [message], how === "transfer");
  }

  /** Sends a whole history that nobody has asked for. It is `cut` before the user's last message, or has one more that is backdated. */
  share({ address, user }, subject, isCut) {
    const all = this.#world.publishedIn(subject);
    const last = all.findLastIndex(({ device }) => device?.user === user);
    const padding = () => this.#sign(subject, { parents: [], had: 0, at: this.#world.time.now - 400 * DAY });
    const messages = isCut ? all.slice(0, Math.max(last, 0)) : [padding(), ...all];
    if (!isCut) this.#withheld.push(messages[0]);
    this.#history([address], subject, messages.slice(-20), true);
  }

  /** Asks everybody for all messages, in every way. */
  want(subject) {
    const [thread, all] = [this.#idOf(subject), this.#world.publishedIn(subject).slice(-32)];
    const hashes = all.map(({ hash }) => hash);
    if (all.length > 0) this.#signal(this.#others, { kind: "want", thread, hashes });
    this.#signal(this.#others, { kind: "want", thread, hashes: null });
    this.#post(this.#others, helloContent(this.#world.time.now));
  }

  askForConfirmations(subject) {
    this.#signal(this.#others, { kind: "want", thread: this.#idOf(subject), hashes: [] });
  }

  /** Makes a file for each set of messages that a device has ever confirmed to him, with the confirmations that suit it best. */
  export(subject) {
    const [world, thread, all] = [this.#world, this.#idOf(subject), this.#world.publishedIn(subject)];
    const said = this.#confirmations.filter((one) => one.thread === thread);
    const best = said.toSorted((one, other) => one.since - other.since || other.at - one.at);
    for (const { heads, digest } of new Map(said.map((one) => [one.digest, one])).values()) {
      const hashes = new Set(heads);
      for (const hash of hashes)
        for (const parent of all.find((one) => one.hash === hash)?.payload.parents ?? []) hashes.add(parent);
      const messages = all.filter(({ hash }) => hashes.has(hash));
      const own = { ...this.#confirmation({ thread, heads, digest: digestOfAll(messages) }), from: this.#user };
      const of = (member) => best.find((one) => one.from === member && one.digest === digest) ?? [];
      world.files.push(fileOf(world, messages, [own, ...world.members.flatMap(of)], world.time.now));
    }
  }

  #confirmation({ thread, heads, digest }) {
    const at = this.#world.time.now;
    return { kind: "confirmation", thread, heads, digest, mixed: false, retired: [], since: 0, at };
  }

  #idOf(subject) {
    return hashOf({ members: this.#world.members, subject });
  }

  #sign(subject, { parents, had, at }) {
    const [{ card, jws }, body] = [this.#engine.identity, [{ type: "text", text: `mal ${(this.#count += 1)}` }]];
    const payload = {
      kind: "message",
      version: 1,
      by: this.#user,
      at: new Date(at).toISOString(),
      salt: "A".repeat(22),
      thread: { members: this.#world.members, subject },
      body: hashOf(body),
      parents: parents.toSorted(),
      had,
      mixed: false,
      replyTo: null,
    };
    return this.#world.noteContent(messageContent(body, { card, payload, jws }));
  }

  #history(receivers, subject, all, isWhole) {
    const messages = all.map(({ content }) => content).reverse();
    const transfer = isWhole ? { start: 0, end: all.length, total: all.length, since: 0 } : null;
    this.#signal(receivers, { kind: "history", thread: this.#idOf(subject), messages, retired: [], transfer });
  }

  #signal(receivers, signal) {
    this.#post(receivers, signalContent(signal));
  }

  #post(receivers, content) {
    for (const to of receivers) this.#engine.sideWith(to).send(content, `lie-${this.#world.time.tick()}`);
  }
}
