// A witness is a member that is always there. Each deal has two, so a post has its three signatures while one person is away.
// Both keep the same record. The app reads the first one's, and only that one sends mails.
import { AgentObject } from "@conclave/client/cloudflare";
import { sendMail } from "./stand_ins.js";

/** One person must not fill a witness with conversations, or use up the other's share of them. */
const CONVERSATIONS_PER_USER_MAX = 20;

/** An open page reports a visit within this time after a post, and its user then needs no mail. */
const MAIL_DELAY_MS = 5_000;

export const witnessNames = (id) => [`deal-${id}-a`, `deal-${id}-b`];

/**
 * Its storage has:
 *
 * - `deal`: the id, the title, the two users, the conversations, and the address of the `current` one;
 * - `post/HASH`: a post, with the time at which this witness first got it;
 * - `visit/USER`: when her page last asked for the deal, and whether she has got a mail since.
 */
export class Witness extends AgentObject {
  #kv = this.ctx.storage.kv;

  async begin({ id, title, users }) {
    const witnesses = witnessNames(id).map((name) => `agent:${name}`);
    const sendsMail = `agent:${this.ctx.id.name}` === witnesses[0];
    this.#kv.put("deal", { id, title, users, witnesses, sendsMail, conversations: [] });
    await this.start();
  }

  /** Does not wake the agent. */
  deal() {
    return this.#kv.get("deal");
  }

  visit(user) {
    this.#kv.put(`visit/${user}`, { at: Date.now(), hasMail: false });
  }

  /** The same devices always have the same conversation. So a person who returns to an earlier browser resumes that one. */
  resume(address) {
    const deal = this.deal();
    if (deal.conversations.some((one) => one.address === address)) this.#kv.put("deal", { ...deal, current: address });
  }

  async close() {
    this.#kv.put("deal", { closedAt: Date.now(), ...this.deal() });
    await this.rest();
  }

  async erase() {
    // From here on, no route opens the agent again.
    this.#kv.delete("deal");
    await this.rest();
    await this.ctx.storage.deleteAll();
  }

  /** Returns every conversation, with its certified posts in their order, and then the posts that are not certified. */
  async record() {
    const deal = this.deal();
    const conversations = await this.use((endpoint) =>
      Promise.all(
        deal.conversations.map(async (one) => ({ ...one, posts: await this.#postsIn(endpoint, one.address) })),
      ),
    );
    return { ...deal, conversations };
  }

  /** Returns the signed file of one conversation, which anybody can check. */
  transcript(address) {
    return this.use(async (endpoint) => (await endpoint.export(address, { confirm: true, within: 3_000 })).text());
  }

  /** Runs whenever the agent wakes. */
  options(name) {
    // Expected: the agent fails to open, which `onError` reports.
    this.use((endpoint) => void this.#watch(endpoint)).catch(() => undefined);
    return { name, accept: (invitation) => this.#admit(invitation) };
  }

  /** Gets each certified post, and gets it again if the mail fails. */
  async onMessage(message) {
    await this.#take(message);
  }

  /** A first post is certified only when all four have signed it. The events show it at once. They end when the agent sleeps. */
  async #watch(endpoint) {
    for await (const event of endpoint.events()) {
      if (event.kind === "post") this.#take(event).catch((error) => this.onError(error));
    }
  }

  /** Admits only a group of the two witnesses and one device of each user. It becomes the current conversation. */
  async #admit({ address, from, members, devicesOf }) {
    const users = this.deal()?.users ?? [];
    const devices = await Promise.all(users.map(async (user) => (await devicesOf(`user:${user}`))[0]));
    const deal = this.deal();
    if (deal === undefined || deal.closedAt !== undefined) return false;
    if (members.length !== 4 || ![...devices, ...deal.witnesses].every((one) => members.includes(one))) return false;
    if (deal.conversations.some((one) => one.address === address)) return true;
    const begunBy = users[devices.indexOf(from)];
    if (deal.conversations.filter((one) => one.begunBy === begunBy).length >= CONVERSATIONS_PER_USER_MAX) return false;
    const conversations = [...deal.conversations, { address, devices, begunBy, begunAt: Date.now() }];
    this.#kv.put("deal", { ...deal, conversations, current: address });
    return true;
  }

  /** Notes when a post came, and tells the other person of it. A post comes several times, and the first time counts. */
  async #take({ address, hash, author, content }) {
    const deal = this.deal();
    if (deal === undefined) return;
    const key = `post/${hash}`;
    const isLate = address !== deal.current || deal.closedAt !== undefined;
    if (!this.#kv.get(key)) this.#kv.put(key, { address, hash, author, content, receivedAt: Date.now(), isLate });
    if (!deal.sendsMail) return;
    const { receivedAt } = this.#kv.get(key);
    await scheduler.wait(Math.max(receivedAt + MAIL_DELAY_MS - Date.now(), 0));
    const { devices } = deal.conversations.find((one) => one.address === address);
    await this.#mailIfAway(deal.users[devices[0] === author ? 1 : 0], receivedAt);
  }

  /** A person gets one mail until her next visit, however much the other one writes. The mail has no text of a post. */
  async #mailIfAway(user, receivedAt) {
    const deal = this.deal();
    const key = `visit/${user}`;
    const visit = this.#kv.get(key) ?? { at: 0, hasMail: false };
    if (deal === undefined || deal.closedAt !== undefined || visit.hasMail || visit.at >= receivedAt) return;
    this.#kv.put(key, { ...visit, hasMail: true });
    await sendMail(user, "Your deal has a new message.", deal.id).catch((error) => {
      this.#kv.put(key, visit);
      throw error;
    });
  }

  async #postsIn(endpoint, address) {
    const history = await Array.fromAsync(endpoint.history(address));
    const noted = [...this.#kv.list({ prefix: "post/" })].map(([, post]) => post);
    const byHash = new Map(noted.filter((post) => post.address === address).map((post) => [post.hash, post]));
    const certified = history.map(({ hash, author, content, actionSigners, durabilitySigners }) => {
      const signers = [...actionSigners, ...durabilitySigners].map(({ agent }) => agent);
      return { ...byHash.get(hash), hash, author, content, signers };
    });
    for (const { hash } of history) byHash.delete(hash);
    return [...certified, ...[...byHash.values()].sort((one, other) => one.receivedAt - other.receivedAt)];
  }
}
