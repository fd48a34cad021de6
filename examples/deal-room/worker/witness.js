// A witness is a member that is always there. Each deal has two, so a post has its three signatures while one person is away.
// Both keep the same record. The app reads the first one's, and only that one sends mails.
import { judgePost } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";
import { DealRecord } from "./record.js";
import { sendMail } from "./stand_ins.js";

/** An open page reports a visit within this time after a post, and its user then needs no mail. */
const MAIL_DELAY_MS = 5_000;

/** How long a person's download may keep a file in memory. */
const DOWNLOAD_MS_MAX = 120_000;

export const witnessNames = (id) => [`deal-${id}-a`, `deal-${id}-b`];

/** Returns a function that runs one task at a time, in the order of its calls. It keeps no task's result. */
function serialQueue() {
  let idle = Promise.resolve();
  return (task) => {
    const result = idle.then(task);
    // Expected: a failed task, whose own caller gets the error.
    idle = Promise.allSettled([result]).then(() => undefined);
    return result;
  };
}

/** Beside the record, its storage has the time of each user's latest visit and mail: `visit/USER` and `mail/USER`. */
export class Witness extends AgentObject {
  #kv = this.ctx.storage.kv;
  #record = new DealRecord(this.#kv);
  /** Each attempt must know whether the one before has sent a mail. */
  #queueMail = serialQueue();
  /** Making a file takes about three times its size in memory. */
  #queueExport = serialQueue();
  /** The users whose download is running. */
  #downloading = new Set();

  async begin({ id, title, users }) {
    const witnesses = witnessNames(id).map((name) => `agent:${name}`);
    this.#record.begin({ id, title, users, witnesses, sendsMail: `agent:${this.ctx.id.name}` === witnesses[0] });
    await this.start();
  }

  /** Does not wake the agent. */
  deal() {
    return this.#record.deal;
  }

  visit(user) {
    if (this.deal()) this.#kv.put(`visit/${user}`, Date.now());
  }

  /** Gives another quota to each person who has used one up. */
  grantQuota(address) {
    return this.use((endpoint) => endpoint.accept(address));
  }

  async close() {
    this.#record.close(Date.now());
    await this.rest();
  }

  async erase() {
    this.#record.delete();
    await this.rest();
    await this.ctx.storage.deleteAll();
  }

  /** What a conversation's export lacks: the times, the texts that were only announced, and who is awaited. */
  notes(address) {
    return this.use(async (endpoint) => {
      const awaited = await endpoint.awaited(address);
      const notes = this.#record.notesOf(address);
      // The backend's times, because a flood can make a witness read a post minutes later.
      const times = await endpoint.receivedAt(
        address,
        notes.map(({ hash }) => hash),
      );
      const { total } = await endpoint.history(address, { limit: 1 });
      return {
        notes: notes.map((note, index) => ({ ...note, receivedAt: times[index] })),
        awaited,
        hasFile: total > 0,
      };
    });
  }

  /** Answers with the signed file of one conversation, which anybody can check. With `confirm`, it asks the members to sign its end. */
  async transcript(address, { confirm, headers }) {
    const makeFile = () => this.use((endpoint) => endpoint.export(address, { confirm, within: 3_000 }));
    return new Response(await this.#queueExport(makeFile), { headers });
  }

  /** The same for the two people. Each gets one file at a time, because it is in memory until it has been read. */
  async download(user, address, options) {
    if (this.#downloading.has(user)) return new Response("Your last download is still running.", { status: 429 });
    this.#downloading.add(user);
    const { readable, writable } = new TransformStream();
    const file = this.transcript(address, options);
    const sending = file.then(({ body }) => body.pipeTo(writable, { signal: AbortSignal.timeout(DOWNLOAD_MS_MAX) }));
    // Expected: a failed export or a broken download, which the caller sees.
    void Promise.allSettled([sending]).then(() => this.#downloading.delete(user));
    return new Response(readable, await file);
  }

  /** Runs whenever the agent wakes. */
  options(name) {
    // A call that races with `erase` must not make a new agent.
    if (!this.deal()) throw new Error("the deal is deleted");
    // Expected: the agent fails to open, which `onError` reports.
    this.use((endpoint) => void this.#watch(endpoint)).catch(() => undefined);
    return { name, accept: (invitation) => this.#admit(invitation) };
  }

  /** Gets each certified post of a device that counts, and gets it again if a lookup or the mail fails. */
  async onMessage(message) {
    await this.use((endpoint) => this.#take(endpoint, message, true));
  }

  /** A first post is certified only when all four have signed it. The events show it at once. They end when the agent sleeps. */
  async #watch(endpoint) {
    for await (const event of endpoint.events()) {
      if (event.kind === "post")
        this.#take(endpoint, event, event.stage === "certified").catch((error) => this.onError(error));
      if (event.kind === "quota" && this.deal()) this.#record.onQuota(event, Date.now());
    }
  }

  /** `devicesOf` leaves out a retired or suspended device, so the record refuses a group that has one. */
  async #admit({ address, from, members, devicesOf }) {
    const users = this.deal()?.users ?? [];
    const devices = await Promise.all(users.map(async (user) => (await devicesOf(`user:${user}`))[0]));
    return this.#record.admit({ address, from, members, devices }, Date.now());
  }

  /** Notes a post, and tells the other person of it. */
  async #take(endpoint, post, isCertified) {
    const deal = this.deal();
    if (deal === undefined) return;
    const { address } = post;
    const { devices } = deal.conversations.find((one) => one.address === address);
    const note = this.#record.onPost(post, isCertified, Date.now());
    // Events also show the posts of a retired device. A stored answer will not do for a post that could end another conversation.
    const age = isCertified && address !== deal.current ? { maxAgeMs: 0 } : {};
    const checks = await Promise.all(
      devices.map(async (author) => (await judgePost(endpoint, address, { author }, age)).device),
    );
    this.#record.onJudged(address, note, checks);
    const side = devices.indexOf(note.author);
    if (!deal.sendsMail || checks[side] !== "ok") return;
    await scheduler.wait(Math.max(note.seenAt + MAIL_DELAY_MS - Date.now(), 0));
    await this.#queueMail(() => this.#mailIfAway(deal.users[1 - side], note.seenAt));
  }

  /** A person gets one mail until her next visit, however much the other one writes. The mail has no text of a post. */
  async #mailIfAway(user, seenAt) {
    const deal = this.deal();
    const visitedAt = this.#kv.get(`visit/${user}`) ?? 0;
    const hasMail = this.#kv.get(`mail/${user}`) > visitedAt;
    if (deal === undefined || deal.closedAt !== undefined || hasMail || visitedAt >= seenAt) return;
    const now = Date.now();
    await sendMail(user, "Your deal has a new message.", deal.id);
    if (this.deal()) this.#kv.put(`mail/${user}`, now);
  }
}
