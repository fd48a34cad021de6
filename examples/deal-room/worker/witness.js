// A witness is a member that is always available. Each deal has two, so a post can get its three signatures while one
// user is away. Both keep the same record, but the app reads only the first witness's, and only that one sends emails.
import { checkAuthor } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";
import { DealRecord } from "./record.js";
import { sendMail } from "./stand_ins.js";

/** How long to wait before sending an email. An open page reports a visit within this time, so its user needs none. */
const MAIL_DELAY_MS = 5_000;

/** How long a user's download may keep a file in memory. */
const DOWNLOAD_MS_MAX = 120_000;

export const witnessNames = (id) => [`deal-${id}-a`, `deal-${id}-b`];

/**
 * Returns a function that runs tasks one at a time, in the order they were queued. It does not retain their results.
 */
function serialQueue() {
  let idle = Promise.resolve();
  return (task) => {
    const result = idle.then(task);
    // Expected: a task failed, and its caller receives the error.
    idle = Promise.allSettled([result]).then(() => undefined);
    return result;
  };
}

/**
 * A deal's witness. Besides the record, it stores the times of each user's latest visit and email, under `visit/USER`
 * and `mail/USER`.
 */
export class Witness extends AgentObject {
  #kv = this.ctx.storage.kv;
  #record = new DealRecord(this.#kv);
  /** Serialises emails, because each attempt must know whether the previous one sent an email. */
  #queueMail = serialQueue();
  /** Serialises exports, because building a file takes about three times its size in memory. */
  #queueExport = serialQueue();
  /** The users who have a download in progress. */
  #downloading = new Set();

  async startDeal({ id, title, users }) {
    const witnesses = witnessNames(id).map((name) => `agent:${name}`);
    this.#record.create({ id, title, users, witnesses, sendsMail: `agent:${this.ctx.id.name}` === witnesses[0] });
    await this.start();
  }

  /** Returns the deal without waking the agent. */
  deal() {
    return this.#record.deal;
  }

  recordVisit(user) {
    if (this.deal()) this.#kv.put(`visit/${user}`, Date.now());
  }

  /** Grants another quota to each user who has used theirs up. */
  grantQuota(address) {
    return this.withEndpoint((endpoint) => endpoint.accept(address));
  }

  async close() {
    this.#record.close(Date.now());
    await this.pause();
  }

  async erase() {
    this.#record.delete();
    await this.pause();
    await this.ctx.storage.deleteAll();
  }

  /**
   * Returns what a conversation's export does not include: the times, the texts that were announced but not certified,
   * and the members that it is waiting for.
   */
  notes(address) {
    return this.withEndpoint(async (endpoint) => {
      const awaited = await endpoint.waitingFor(address);
      const notes = this.#record.listNotes(address);
      // Use the backend's times, because a flood can make a witness read a post minutes late.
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

  /**
   * Responds with a conversation's signed export, which anyone can check. With `confirm`, it asks the members to
   * confirm that the export is complete.
   */
  async transcript(address, { confirm, headers }) {
    const makeFile = () => this.withEndpoint((endpoint) => endpoint.export(address, { confirm, timeoutMs: 3_000 }));
    return new Response(await this.#queueExport(makeFile), { headers });
  }

  /**
   * Like `transcript`, but for the deal's two users. Each can download one file at a time, because the file stays in
   * memory until it has been read.
   */
  async download(user, address, options) {
    if (this.#downloading.has(user))
      return new Response("Your previous download is still in progress.", { status: 429 });
    this.#downloading.add(user);
    const { readable, writable } = new TransformStream();
    const file = this.transcript(address, options);
    const sending = file.then(({ body }) => body.pipeTo(writable, { signal: AbortSignal.timeout(DOWNLOAD_MS_MAX) }));
    // Expected: the export failed or the download was interrupted, which the caller sees.
    void Promise.allSettled([sending]).then(() => this.#downloading.delete(user));
    return new Response(readable, await file);
  }

  /** Runs whenever the agent wakes. */
  options(name) {
    // A call that races with `erase` must not create a new agent.
    if (!this.deal()) throw new Error("the deal has been deleted");
    // Expected: the agent fails to open, which `onError` reports.
    this.withEndpoint((endpoint) => void this.#watch(endpoint)).catch(() => undefined);
    return { name, accept: (invitation) => this.#admit(invitation) };
  }

  /** Receives each certified post from a device in good standing. It is retried if a lookup or the email fails. */
  async onMessage(message) {
    await this.withEndpoint((endpoint) => this.#recordPost(endpoint, message, true));
  }

  /**
   * Follows the endpoint's events until the agent sleeps. They report a first post immediately, whereas it is not
   * certified until all four members have signed it.
   */
  async #watch(endpoint) {
    for await (const event of endpoint.events()) {
      if (event.kind === "post")
        this.#recordPost(endpoint, event, event.stage === "certified").catch((error) => this.onError(error));
      if (event.kind === "quota" && this.deal()) this.#record.onQuota(event, Date.now());
    }
  }

  /** `devicesOf` omits retired and suspended devices, so the record rejects any group that includes one. */
  async #admit({ address, from, members, devicesOf }) {
    const users = this.deal()?.users ?? [];
    const devices = await Promise.all(users.map(async (user) => (await devicesOf(`user:${user}`))[0]));
    return this.#record.admit({ address, from, members, devices }, Date.now());
  }

  /** Records a post and notifies the other user. */
  async #recordPost(endpoint, post, isCertified) {
    const deal = this.deal();
    if (deal === undefined) return;
    const { address } = post;
    const { devices } = deal.conversations.find((one) => one.address === address);
    const note = this.#record.onPost(post, isCertified, Date.now());
    // Events also report posts from retired devices. Bypass the cache if this post could end another conversation.
    const age = isCertified && address !== deal.current ? { maxAgeMs: 0 } : {};
    const checks = await Promise.all(
      devices.map(async (author) => (await checkAuthor(endpoint, address, { author }, age)).device),
    );
    this.#record.onAuthorChecked(address, note, checks);
    const side = devices.indexOf(note.author);
    if (!deal.sendsMail || checks[side] !== "ok") return;
    await scheduler.wait(Math.max(note.seenAt + MAIL_DELAY_MS - Date.now(), 0));
    await this.#queueMail(() => this.#mailIfAway(deal.users[1 - side], note.seenAt));
  }

  /** Emails a user who is away, at most once until their next visit. The email never includes the text of a post. */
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
