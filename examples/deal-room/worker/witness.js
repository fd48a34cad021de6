// A witness is a member that is always there. Each deal has two, so a post has its three signatures while one person is away.
// Both keep the same record. The app reads the first one's, and only that one sends mails.
import { AgentObject } from "@conclave/client/cloudflare";
import { DealRecord } from "./record.js";
import { sendMail } from "./stand_ins.js";

/** An open page reports a visit within this time after a post, and its user then needs no mail. */
const MAIL_DELAY_MS = 5_000;

export const witnessNames = (id) => [`deal-${id}-a`, `deal-${id}-b`];

/** Beside the record, its storage has the time of each user's latest visit and mail: `visit/USER` and `mail/USER`. */
export class Witness extends AgentObject {
  #kv = this.ctx.storage.kv;
  #record = new DealRecord(this.#kv);
  /** The latest attempt to send a mail. */
  #mailing;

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

  /** Answers with the deal and all its posts. A `Response` is streamed, so it may be larger than any other result of a call. */
  record() {
    return this.use(async (endpoint) => {
      const deal = this.deal();
      for (const one of deal.conversations) {
        one.posts = this.#record.postsOf(one.address, await Array.fromAsync(endpoint.history(one.address)), Date.now());
      }
      return Response.json(deal);
    });
  }

  /** Answers with the signed file of one conversation, which anybody can check. */
  transcript(address, headers) {
    return this.use(
      async (endpoint) => new Response(await endpoint.export(address, { confirm: true, within: 3_000 }), { headers }),
    );
  }

  /** Runs whenever the agent wakes. */
  options(name) {
    // A call that races with `erase` must not make a new agent.
    if (!this.deal()) throw new Error("the deal is deleted");
    // Expected: the agent fails to open, which `onError` reports.
    this.use((endpoint) => void this.#watch(endpoint)).catch(() => undefined);
    return { name, accept: (invitation) => this.#admit(invitation) };
  }

  /** Gets each certified post, and gets it again if the mail fails. */
  async onMessage(message) {
    await this.#take(message, true);
  }

  /** A first post is certified only when all four have signed it. The events show it at once. They end when the agent sleeps. */
  async #watch(endpoint) {
    for await (const event of endpoint.events()) {
      if (event.kind === "post") this.#take(event, event.stage === "certified").catch((error) => this.onError(error));
      if (event.kind === "quota" && this.deal()) this.#record.onQuota(event, Date.now());
    }
  }

  async #admit({ address, from, members, devicesOf }) {
    const users = this.deal()?.users ?? [];
    const devices = await Promise.all(users.map(async (user) => (await devicesOf(`user:${user}`))[0]));
    return this.#record.admit({ address, from, members, devices }, Date.now());
  }

  /** Notes a post, and tells the other person of it. */
  async #take(post, isCertified) {
    const deal = this.deal();
    if (deal === undefined) return;
    const receivedAt = this.#record.onPost(post, isCertified, Date.now());
    if (!deal.sendsMail) return;
    await scheduler.wait(Math.max(receivedAt + MAIL_DELAY_MS - Date.now(), 0));
    const { devices } = deal.conversations.find((one) => one.address === post.address);
    const mail = () => this.#mailIfAway(deal.users[devices[0] === post.author ? 1 : 0], receivedAt);
    // One attempt at a time, so that each knows whether a mail has left.
    // Expected: an earlier failure, which its own caller has got.
    this.#mailing = Promise.allSettled([this.#mailing]).then(mail);
    await this.#mailing;
  }

  /** A person gets one mail until her next visit, however much the other one writes. The mail has no text of a post. */
  async #mailIfAway(user, receivedAt) {
    const deal = this.deal();
    const visitedAt = this.#kv.get(`visit/${user}`) ?? 0;
    const hasMail = this.#kv.get(`mail/${user}`) > visitedAt;
    if (deal === undefined || deal.closedAt !== undefined || hasMail || visitedAt >= receivedAt) return;
    const now = Date.now();
    await sendMail(user, "Your deal has a new message.", deal.id);
    if (this.deal()) this.#kv.put(`mail/${user}`, now);
  }
}
