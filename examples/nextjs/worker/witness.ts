import type { Address, Endpoint, Invitation } from "@conclave/client";
import { checkAuthor, userOf } from "@conclave/client/app";
import {
  AgentObject,
  type AgentOptions,
  type ConversationRecord,
  type RecordContext,
  type TimerContext,
} from "@conclave/client/cloudflare";
import { type Delivery, type Notice, signToken, witnessNames } from "../lib/conclave/protocol";

/** Each conversation gets its own storage quota, and a user can start another from every new device. */
const CONVERSATIONS_PER_USER_MAX = 10;

/** A post has at most 32 KiB, so a delivery stays under 2 MB, which serverless hosts accept. */
const POSTS_PER_DELIVERY = 50;
const MISSING_FILES_PER_DELIVERY = 1_000;

/** An open page signs a post well within this time, so its user needs no notice. */
const NOTICE_DELAY_MS = 10_000;

export interface Deal {
  readonly id: string;
  readonly users: readonly [string, string];
}

export const evidenceKey = (dealId: string, name: string): string => `${dealId}/${name}`;

/** Signs every post of one deal. The first of a deal's two witnesses also stores the evidence and calls the app. */
export class Witness extends AgentObject<Env> {
  readonly #kv = this.ctx.storage.kv;

  /** Starts or resumes the witness. Returns `false` if the deal already has other users. */
  async startDeal(deal: Deal): Promise<boolean> {
    const stored = this.#kv.get<Deal>("deal") ?? deal;
    if (!stored.users.every((user) => deal.users.includes(user))) return false;
    this.#kv.put("deal", stored);
    await this.start();
    return true;
  }

  #deal(): Deal {
    const deal = this.#kv.get<Deal>("deal");
    if (deal === undefined) throw new Error("this witness has no deal");
    return deal;
  }

  async #isFirstWitness({ address }: Endpoint): Promise<boolean> {
    const [first] = await witnessNames(this.#deal().id);
    return address === `agent:${first}`;
  }

  /** Runs whenever the witness wakes. */
  protected override options(name: string): AgentOptions {
    // Do not return the loop's promise, which would keep the witness awake.
    const watch = (endpoint: Endpoint) => void this.#watch(endpoint).catch((error) => this.onError(error));
    // Expected: the witness fails to open, which `onError` reports.
    this.withEndpoint(watch).catch(() => undefined);
    return { name, accept: (invitation) => this.#admit(invitation) };
  }

  /** Admits only a group of the two witnesses and one active device of each user. */
  async #admit({ address, from, members, devicesOf }: Invitation): Promise<boolean> {
    const { id, users } = this.#deal();
    const hasWitnesses = (await witnessNames(id)).every((name) => members.includes(`agent:${name}`));
    if (members.length !== 4 || !hasWitnesses) return false;
    const devices = await Promise.all(users.map((user) => devicesOf(`user:${user}`)));
    if (devices.some(({ length }) => length !== 1)) return false;

    const key = `started-by/${devices.findIndex(([device]) => device === from)}`;
    const started = new Set(this.#kv.get<Set<string>>(key)).add(address);
    if (started.size > CONVERSATIONS_PER_USER_MAX) return false;
    this.#kv.put(key, started);
    return true;
  }

  protected override async onRecord(record: ConversationRecord, { endpoint, signal }: RecordContext): Promise<void> {
    if (!(await this.#isFirstWitness(endpoint))) return;
    const { id: dealId } = this.#deal();
    for (const { sha256, blob } of record.files) await this.env.EVIDENCE.put(evidenceKey(dealId, sha256), blob);
    // A call that has timed out must not overwrite a later record.
    signal.throwIfAborted();
    await this.env.EVIDENCE.put(evidenceKey(dealId, record.name), record.file);

    const reliable = record.posts.filter(({ isNew, isReliable }) => isNew && isReliable);
    const missing = record.missingFiles.map(({ sha256, reason }) => ({ sha256, reason }));
    while (reliable.length > 0 || missing.length > 0) {
      const posts = reliable.splice(0, POSTS_PER_DELIVERY);
      const missingFiles = missing.splice(0, MISSING_FILES_PER_DELIVERY);
      await this.#callApp({ kind: "delivery", dealId, posts, missingFiles }, signal);
    }
  }

  async #callApp(body: Delivery | Notice, signal: AbortSignal): Promise<void> {
    const token = await signToken(this.env.WORKER_SECRET, "records");
    const response = await fetch(this.env.RECORDS_URL, {
      method: "POST",
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      body: JSON.stringify(body),
      redirect: "manual",
      signal,
    });
    await response.body?.cancel();
    // Accept only the route's own status, because a sign-in page in front of it would respond with 200.
    if (response.status !== 204) throw new Error(`${this.env.RECORDS_URL} responded with ${response.status}, not 204`);
  }

  /** Sets one timer per conversation, at its first post. The events of uncertified posts repeat at every wake-up. */
  async #watch(endpoint: Endpoint): Promise<void> {
    for await (const event of endpoint.events()) {
      if (event.kind !== "post" || this.#kv.get(`has-post/${event.address}`)) continue;
      await this.setTimer(event.address, Date.now() + NOTICE_DELAY_MS);
      this.#kv.put(`has-post/${event.address}`, true);
    }
  }

  /** Sends a notice if the conversation's first post still needs the other user's signature. */
  protected override async onTimer(name: string, { endpoint, catchUp, signal }: TimerContext): Promise<void> {
    if (!(await this.#isFirstWitness(endpoint))) return;
    const address = name as Address;
    const [post] = await catchUp(address);
    if (post === undefined || (await endpoint.history(address)).total > 0) return;
    const { from, device } = await checkAuthor(endpoint, address, post, { maxAgeMs: 0 });
    if (device !== "ok") return;

    const { id: dealId, users } = this.#deal();
    const awaited = `user:${from === `user:${users[0]}` ? users[1] : users[0]}` as const;
    const signers = await Promise.all(post.signedBy.map((agent) => userOf(endpoint, agent)));
    if (signers.includes(awaited)) return;
    await this.#callApp({ kind: "notice", id: `${dealId}/${address}`, dealId, from, awaited }, signal);
  }
}
