// A witness signs every post of one deal. The first of a deal's two witnesses also stores the evidence in R2, and
// delivers the reliable posts to the app's server.
import type { Invitation } from "@conclave/client";
import {
  AgentObject,
  type AgentOptions,
  type ConversationRecord,
  type RecordContext,
} from "@conclave/client/cloudflare";
import { type Delivery, signToken, witnessNames } from "../lib/conclave/protocol";

/** A post has at most 32 KiB, so a delivery stays under 2 MB, which serverless hosts accept. */
const POSTS_PER_DELIVERY = 50;
const MISSING_FILES_PER_DELIVERY = 1_000;

/** Each conversation gets its own storage quota, and a user can start another from every new device. */
const CONVERSATIONS_PER_USER_MAX = 10;

export interface Deal {
  readonly id: string;
  readonly users: readonly [string, string];
}

export const evidenceKey = (dealId: string, name: string): string => `${dealId}/${name}`;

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

  protected override options(name: string): AgentOptions {
    return { name, accept: (invitation) => this.#admit(invitation) };
  }

  protected override async onRecord(record: ConversationRecord, { endpoint, signal }: RecordContext): Promise<void> {
    const { id: dealId } = this.#deal();
    const [first] = await witnessNames(dealId);
    if (endpoint.address !== `agent:${first}`) return;
    const { name, file, files } = record;
    for (const { sha256, blob } of files) await this.env.EVIDENCE.put(evidenceKey(dealId, sha256), blob);
    // A call that has timed out must not overwrite a later record.
    signal.throwIfAborted();
    await this.env.EVIDENCE.put(evidenceKey(dealId, name), file);

    const posts = record.posts.filter(({ isNew, isReliable }) => isNew && isReliable);
    const missing = record.missingFiles.map(({ sha256, reason }) => ({ sha256, reason }));
    // Deliver even if there are no posts, so that the app learns the name of every export.
    do {
      const missingFiles = missing.splice(0, MISSING_FILES_PER_DELIVERY);
      await this.#deliver({ dealId, name, posts: posts.splice(0, POSTS_PER_DELIVERY), missingFiles }, signal);
    } while (posts.length > 0 || missing.length > 0);
  }

  #deal(): Deal {
    const deal = this.#kv.get<Deal>("deal");
    if (deal === undefined) throw new Error("this witness has no deal");
    return deal;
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

  async #deliver(delivery: Delivery, signal: AbortSignal): Promise<void> {
    const token = await signToken(this.env.WORKER_SECRET, "records");
    const response = await fetch(this.env.RECORDS_URL, {
      method: "POST",
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      body: JSON.stringify(delivery),
      redirect: "manual",
      signal,
    });
    await response.body?.cancel();
    // Accept only the route's own status, because a sign-in page in front of it would respond with 200.
    if (response.status !== 204) throw new Error(`${this.env.RECORDS_URL} responded with ${response.status}, not 204`);
  }
}
