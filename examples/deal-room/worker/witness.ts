// A witness is a member that is always available. Each deal has two, so a post can get its three signatures while one
// user is away. One of them, the recorder, also stores the evidence, reports an agreement and sends emails.
import type { Address, AgentAddress, Endpoint, Invitation, Message } from "@conclave/client";
import { checkAuthor } from "@conclave/client/app";
import { AgentObject, type ConversationRecord, type RecordContext } from "@conclave/client/cloudflare";
import { findAgreement } from "../rules/agreement.ts";
import { Ledger, type SeenPost } from "../rules/ledger.ts";
import type { Agreement, Deal, Notes } from "../rules/types.ts";
import { Archive } from "./archive.ts";
import { onAgreement, sendMail } from "./stand_ins.ts";

export type Env = {
  DEALS: R2Bucket;
  RECORDER: DurableObjectNamespace<Recorder>;
  WITNESS: DurableObjectNamespace<Witness>;
};

/** How long to wait before sending an email. An open page reports a visit within this time, so its user needs none. */
const MAIL_DELAY_MS = 5_000;

export class Witness extends AgentObject<Env> {
  protected readonly ledger = new Ledger(this.ctx.storage.kv);
  protected isErasing = false;

  async startDeal(deal: Deal, witnesses: AgentAddress[]): Promise<void> {
    this.ledger.create(deal, witnesses);
    await this.start();
  }

  /** Grants another quota to each user who has used theirs up. */
  async grantQuota(address: Address): Promise<void> {
    await this.withEndpoint((endpoint) => endpoint.accept(address));
  }

  async close(): Promise<void> {
    this.ledger.close(Date.now());
    await this.pause();
  }

  async erase(): Promise<void> {
    this.isErasing = true;
    await this.close().finally(() => (this.isErasing = false));
    await this.ctx.storage.deleteAll();
  }

  /** Runs whenever the agent wakes. */
  protected options(name: string) {
    // A call that races with `erase` must not create a new agent.
    const users = this.ledger.deal?.users;
    if (users === undefined) throw new Error("the deal has been deleted");
    // `devicesOf` omits retired and suspended devices, so the ledger rejects any group that includes one.
    const accept = async (invitation: Invitation) => {
      const devices = await Promise.all(users.map(async (user) => (await invitation.devicesOf(`user:${user}`))[0]));
      return this.ledger.admit(invitation, devices, Date.now());
    };
    return { name, accept };
  }
}

/** Also stores the `agreement`, and the times of each side's latest visit and email: `visit/SIDE` and `mail/SIDE`. */
export class Recorder extends Witness {
  readonly #kv = this.ctx.storage.kv;
  readonly #archive = new Archive(this.env.DEALS);

  protected async onRecord(record: ConversationRecord, { signal }: RecordContext): Promise<void> {
    const { deal } = this.ledger;
    if (deal === undefined) return;
    await this.#archive.saveRecord(deal.id, record, signal);
    const agreement = this.#kv.get<Agreement>("agreement") ?? findAgreement(record, this.ledger);
    if (agreement === undefined || this.isErasing || (await this.#archive.readAgreement(deal.id))) return;
    // A retry must report the same agreement, even if a device has been retired or another offer accepted since.
    this.#kv.put("agreement", agreement);
    await onAgreement(deal, agreement);
    await this.#archive.saveAgreement(deal.id, agreement);
  }

  /** Returns the deal without waking the agent. If `user` is one of its users, their pending email is cancelled. */
  visit(user: string) {
    const side = this.ledger.deal?.users.indexOf(user) ?? -1;
    if (side >= 0) this.#kv.put(`visit/${side}`, Date.now());
    if (side >= 0) this.deleteTimer(String(side));
    return this.ledger.deal;
  }

  /** Returns what the records do not include. It never wakes a closed deal's agent, which would sign more posts. */
  async notes(address: Address): Promise<Notes> {
    const isOpen = this.ledger.deal !== undefined && this.ledger.deal.closedAt === undefined;
    const awaited = isOpen ? await this.withEndpoint((endpoint) => endpoint.waitingFor(address)) : undefined;
    return { notes: this.ledger.listNotes(address), awaited };
  }

  protected options(name: string) {
    const options = super.options(name);
    // Expected: the agent fails to open, which `onError` reports.
    this.withEndpoint((endpoint) => void this.#watch(endpoint)).catch(() => undefined);
    return options;
  }

  /** Repeats `#notePost` for certified posts, because unlike an event, this call is retried if it fails. */
  protected async onMessage(message: Message): Promise<undefined> {
    await this.withEndpoint((endpoint) => this.#notePost(endpoint, message, true));
  }

  protected async onTimer(side: string): Promise<void> {
    const { deal } = this.ledger;
    if (deal) await sendMail(deal.users[Number(side)], "Your deal has a new message.", deal);
  }

  /** Follows the events until the agent sleeps. They report a post as soon as it arrives, before it is certified. */
  async #watch(endpoint: Endpoint): Promise<void> {
    for await (const event of endpoint.events()) {
      if (event.kind === "post")
        this.#notePost(endpoint, event, event.stage === "certified").catch((error) => this.onError(error));
      if (event.kind === "quota") this.ledger.onQuota(event, Date.now());
    }
  }

  /** Notes a post, and schedules an email to the other user unless they have had one since their last visit. */
  async #notePost(endpoint: Endpoint, post: SeenPost, isCertified: boolean): Promise<void> {
    const { address } = post;
    const devices = this.ledger.deal?.conversations.find((one) => one.address === address)?.devices;
    if (devices === undefined) return;
    const note = this.ledger.onPost(post, isCertified, Date.now());
    // Events also report posts from retired devices. Bypass the cache if this post could end another conversation.
    const age = isCertified && address !== this.ledger.deal?.current ? { maxAgeMs: 0 } : {};
    const check = async (author: AgentAddress) => (await checkAuthor(endpoint, address, { author }, age)).device;
    const [receivedAt] = await endpoint.receivedAt(address, [post.hash]);
    const checks = await Promise.all(devices.map(check));
    this.ledger.onChecked(address, note, checks, receivedAt);

    const reader = 1 - devices.indexOf(post.author);
    const visitedAt = this.#kv.get<number>(`visit/${reader}`) ?? 0;
    const hasMail = (this.#kv.get<number>(`mail/${reader}`) ?? 0) > visitedAt;
    if (!this.ledger.deal || checks[1 - reader] !== "ok" || hasMail || visitedAt >= note.seenAt) return;
    this.#kv.put(`mail/${reader}`, Date.now());
    await this.setTimer(String(reader), Date.now() + MAIL_DELAY_MS);
  }
}
