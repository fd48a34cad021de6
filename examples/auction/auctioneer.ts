// An agent that runs one sealed-bid auction. Each bidder has a direct conversation with it, so no bidder can see or
// block another's bid. See docs/deadlines.md.

import {
  type AgentAddress,
  type Endpoint,
  type HistoryEntry,
  type Message,
  type Post,
  readContent,
  withContext,
} from "@conclave/client";
import { addressWith, checkAuthor, type Party } from "@conclave/client/app";
import { AgentObject, type AgentOptions, type TimerContext } from "@conclave/client/cloudflare";
import {
  type Bid,
  type Bidding,
  confirmationText,
  invitationText,
  POSTS_MAX,
  readBid,
  reminderText,
  resultText,
  type Terms,
  winningBid,
} from "./rules.ts";

export interface Env {
  readonly AUCTIONEER: DurableObjectNamespace<Auctioneer>;
  /** The deployment's URL. */
  readonly CONCLAVE_URL: string;
  /** This Worker's own URL. */
  readonly PUBLIC_URL: string;
  /** The secret that authorises the seller's requests. */
  readonly SELLER_TOKEN?: string;
}

/** The auction's decision. It is stored before anyone is told, so that a retry cannot choose a different winner. */
interface Outcome {
  readonly winner: Bid | undefined;
  readonly biddings: readonly Bidding[];
}

interface Status {
  readonly state: "not-started" | "undecided" | "not-sold" | "sold";
  readonly winner?: Bid;
  /** The bidders whose bids, if any, were void because their device was retired or suspended before the decision. */
  readonly excluded?: readonly AgentAddress[];
}

/**
 * How long to wait after the deadline. The backend's clock may lag slightly behind the object's, and the backend
 * timestamps a post just before storing it.
 */
const MARGIN_MS = 2_000;

/** How soon to try again if a bidder's conversation could not be read. */
const RETRY_MS = 60_000;

export class Auctioneer extends AgentObject<Env> {
  protected override options(name: string): AgentOptions {
    return { url: this.env.CONCLAVE_URL, name, webhook: `${this.env.PUBLIC_URL}/${name}/webhook` };
  }

  /**
   * Starts the auction and invites the bidders. A user bids from the device that they used most recently.
   *
   * @throws if a bidder is unknown, or the auction has already started.
   */
  async startAuction(parties: readonly Party[], closesAt: number, graceEndsAt: number): Promise<Terms> {
    await this.start();
    const found = await this.withEndpoint((endpoint) => Promise.all(parties.map((one) => admit(endpoint, one))));
    if (this.#terms()) throw new Error("this auction has already started, so choose another lot");
    const terms = { bidders: [...new Set(found)], closesAt, graceEndsAt };
    this.ctx.storage.kv.put("terms", terms);
    await Promise.all([this.setTimer("invite", Date.now()), this.setTimer("close", closesAt + MARGIN_MS)]);
    return terms;
  }

  /** Returns the auction's state and, once it is decided, the result. */
  status(): Status {
    const terms = this.#terms();
    if (terms === undefined) return { state: "not-started" };
    const outcome = this.#outcome();
    if (outcome === undefined) return { state: "undecided" };
    const { winner, biddings } = outcome;
    const excluded = terms.bidders.filter((bidder) => !biddings.some((one) => one.bidder === bidder));
    return winner ? { state: "sold", winner, excluded } : { state: "not-sold", excluded };
  }

  /** Confirms a bid, or explains why the post is not one. The winner is chosen from the histories, not from here. */
  protected override async onMessage(message: Message): Promise<string> {
    const { address, author, postId, hash } = message;
    const terms = this.#terms();
    if (terms === undefined) return "This auction has not started.";
    if (message.kind === "group") return "I take bids only in a direct conversation.";
    if (!terms.bidders.includes(author)) return "I take bids only from the devices that I invited.";
    const bid = await this.withEndpoint(async (endpoint) =>
      judgePost(endpoint, terms, await endpoint.proof(address, postId, { author })),
    );
    const outcome = this.#outcome();
    // This post may be the last one that the decision is waiting for.
    if (outcome === undefined) await this.setTimer("close", terms.closesAt + MARGIN_MS);
    if ("refusal" in bid) return bid.refusal;
    const isCounted = outcome?.biddings.some(({ certified }) => certified.some((one) => one.hash === hash)) ?? true;
    return isCounted ? confirmationText(bid.amount) : "The auction was decided before that bid was certified.";
  }

  protected override async onTimer(name: string, context: TimerContext): Promise<void> {
    const { endpoint } = context;
    const terms = this.#terms();
    if (terms === undefined) return;
    if (name === "invite")
      return settleAll(terms.bidders.map((bidder) => postOnce(endpoint, bidder, name, invitationText(terms))));
    const outcome = this.#outcome() ?? (await this.#decide(terms, context));
    if (outcome === undefined) return;
    const { biddings, winner } = outcome;
    await settleAll(biddings.map((one) => postOnce(endpoint, one.bidder, "result", resultText(one, winner))));
  }

  /** Stores and returns the outcome, or sets the timer again if a bid may still be certified. */
  async #decide(terms: Terms, { endpoint, catchUp }: TimerContext): Promise<Outcome | undefined> {
    const isGraceOver = Date.now() >= terms.graceEndsAt;
    let isCaughtUp = true;
    const reading = terms.bidders.map(async (bidder) => {
      // A bidder can make this fail, for example with a flood of posts, so it must not stop the auction.
      const announced = await catchUp(bidder).catch((error: unknown) => {
        this.onError(error);
        isCaughtUp = false;
        return [];
      });
      return readBidding(endpoint, terms, bidder, announced);
    });
    const biddings = (await Promise.all(reading)).filter((one) => one !== undefined);
    const absent = biddings.filter(({ awaited }) => awaited.length > 0);
    if (isGraceOver || (isCaughtUp && absent.length === 0)) {
      const outcome = { winner: winningBid(biddings), biddings };
      this.ctx.storage.kv.put("outcome", outcome);
      return outcome;
    }
    await this.setTimer("close", Math.min(terms.graceEndsAt, isCaughtUp ? Infinity : Date.now() + RETRY_MS));
    for (const { bidder } of absent)
      await postOnce(endpoint, bidder, "reminder", reminderText(terms)).catch((error: unknown) => this.onError(error));
    return undefined;
  }

  #terms(): Terms | undefined {
    return this.ctx.storage.kv.get("terms");
  }

  #outcome(): Outcome | undefined {
    return this.ctx.storage.kv.get("outcome");
  }
}

/** Returns the agent that bids for `party`, and accepts it, because strangers could otherwise delay its posts. */
async function admit(endpoint: Endpoint, party: Party): Promise<AgentAddress> {
  const members = (await addressWith(endpoint, [party])).slice("group:".length).split(",");
  const bidder: AgentAddress = `agent:${members.find((name) => name !== endpoint.name)}`;
  await endpoint.accept(bidder);
  return bidder;
}

/** Applies the auction's rules to a post in its author's direct conversation. */
async function judgePost(
  endpoint: Endpoint,
  terms: Terms,
  { author, hash, content, position }: Post & { readonly position?: number },
): Promise<ReturnType<typeof readBid>> {
  const [time] = await endpoint.receivedAt(author, [hash]);
  return readBid({ content: readContent(content), time, position }, terms);
}

/** Returns a bidder's valid bids, or `undefined` if their device is retired or suspended. */
async function readBidding(
  endpoint: Endpoint,
  terms: Terms,
  bidder: AgentAddress,
  announced: readonly Post[],
): Promise<Bidding | undefined> {
  // Without a `position`, this checks the device's current state. It throws if the Registry is unreachable.
  const { device } = await checkAuthor(endpoint, bidder, { author: bidder }, { maxAgeMs: 0 });
  if (device !== "ok") return undefined;
  const bidsAmong = async (posts: readonly Post[]): Promise<Bid[]> => {
    const bids = [];
    for (const post of posts.filter(({ author }) => author === bidder)) {
      const bid = await judgePost(endpoint, terms, post);
      if ("amount" in bid) bids.push({ ...bid, bidder, hash: post.hash });
    }
    return bids;
  };
  // The history is read after the announced posts, so a bid that is certified in the meantime is not missed.
  const certified = await bidsAmong(await readHistory(endpoint, bidder));
  const uncertified = announced.filter(({ hash }) => !certified.some((bid) => bid.hash === hash));
  return { bidder, certified, awaited: await bidsAmong(uncertified.slice(0, POSTS_MAX)) };
}

/** Returns a conversation's first `POSTS_MAX` certified posts. */
async function readHistory(endpoint: Endpoint, bidder: AgentAddress): Promise<HistoryEntry[]> {
  const entries = [];
  for await (const entry of endpoint.history(bidder, { limit: POSTS_MAX })) {
    entries.push(entry);
    if (entries.length === POSTS_MAX) break;
  }
  return entries;
}

/** Posts at most once per key, because a timer can fire twice. Does not wait for the bidder. */
async function postOnce(endpoint: Endpoint, bidder: AgentAddress, key: string, text: string): Promise<void> {
  if (await endpoint.findSent(bidder, key)) return;
  const after = (await readHistory(endpoint, bidder)).at(-1)?.hash ?? null;
  const post = withContext(text, { at: await endpoint.checkedNow(), after });
  await endpoint.sendOnce(bidder, key, post, { until: "stored" });
}

/** Waits for all the sends before throwing the first error, so that one bidder's failure does not affect the others. */
async function settleAll(sends: readonly Promise<void>[]): Promise<void> {
  // Expected: a send fails, and the next line throws its error.
  await Promise.allSettled(sends);
  await Promise.all(sends);
}
