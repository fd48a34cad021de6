// An agent that closes an auction at its deadline. Read docs/deadlines.md for the risks first. Each auction has
// its own Durable Object and its own group. A bid is a post such as "Bid 120".
import { readContent, withContext } from "@conclave/client";
import { checkAuthor } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";

/**
 * How long to wait after the deadline. The backend's clock may lag slightly behind the object's, and the backend
 * timestamps a post just before storing it.
 */
const MARGIN_MS = 2_000;

/** Returns a bid's amount, or 0 for any other post. A bid has only one part, since a second could add a condition. */
function bidAmount({ content }) {
  const { body, text } = readContent(content);
  return body.length === 1 ? Number(/^Bid (\d{1,9})$/.exec(text)?.[1] ?? 0) : 0;
}

const formatBidders = (bids) => [...new Set(bids.map(({ from }) => from))].join(", ");

/** Returns the bids among `posts`, excluding late bids and bids from retired devices. A bid's `time` may be missing. */
async function collectValidBids(endpoint, { address, closesAt }, posts) {
  const bids = [];
  for await (const post of posts) {
    const amount = bidAmount(post);
    if (amount === 0) continue;
    const [time] = await endpoint.receivedAt(address, [post.hash]);
    if (time > closesAt) continue;
    const { from, device, isUnconfirmed } = await checkAuthor(endpoint, address, post);
    if (isUnconfirmed) throw new Error("the Registry is unreachable, so the timer must be retried");
    if (device === "ok") bids.push({ from, amount, time, hash: post.hash });
  }
  return bids;
}

/**
 * Returns the text of the result, which also lists any bidders whose bids could not be counted. The highest bid wins,
 * and ties go to the earlier bid.
 */
function formatResult(certified, awaited) {
  const { dated = [], undated = [] } = Object.groupBy(certified, ({ time }) => (time ? "dated" : "undated"));
  const [best] = dated.sort((one, other) => other.amount - one.amount || one.time - other.time);
  const sentences = [best ? `Sold to ${best.from} for ${best.amount}.` : "Not sold."];
  if (awaited.length > 0) sentences.push(`Not certified in time: a bid from ${formatBidders(awaited)}.`);
  if (undated.length > 0)
    sentences.push(`Not counted, because its time is unknown: a bid from ${formatBidders(undated)}.`);
  return sentences.join(" ");
}

/** Posts at most once per key, because a timer can fire twice. Does not wait for the other members. */
async function postOnce(endpoint, address, key, text) {
  if (await endpoint.findSent(address, key)) return;
  let after = null;
  for await (const { hash } of endpoint.history(address)) after = hash;
  const post = withContext(text, { at: await endpoint.checkedNow(), after });
  await endpoint.sendOnce(address, key, post, { until: "stored" });
}

export class Auctioneer extends AgentObject {
  /** Starts the auction. `address` is the group of this agent and the bidders. Times are in Unix milliseconds. */
  async startAuction({ address, closesAt, graceEndsAt }) {
    this.ctx.storage.kv.put("terms", { address, closesAt, graceEndsAt });
    await this.setTimer("close", closesAt + MARGIN_MS);
    // Accept the conversation, because strangers could otherwise delay it.
    await this.withEndpoint((endpoint) => endpoint.accept(address));
  }

  async onTimer(name, { endpoint, catchUp }) {
    const terms = this.ctx.storage.kv.get("terms");
    const { address, graceEndsAt } = terms;
    if (await endpoint.findSent(address, "result")) return;
    const isGraceOver = Date.now() >= graceEndsAt;
    const announced = await collectValidBids(endpoint, terms, await catchUp(address));
    // Read the history second, so that a bid that is certified in the meantime is not missed.
    const certified = await collectValidBids(endpoint, terms, endpoint.history(address));
    const awaited = announced.filter(({ hash }) => !certified.some((bid) => bid.hash === hash));
    if (awaited.length === 0 || isGraceOver)
      return postOnce(endpoint, address, "result", formatResult(certified, awaited));

    const end = new Date(graceEndsAt).toUTCString();
    const call = `Closed. A bid from ${formatBidders(awaited)} is not certified. Everyone, please come online by ${end}.`;
    await postOnce(endpoint, address, "grace", call);
    await this.setTimer(name, graceEndsAt);
  }

  /** Sets the timer again, because a bid certified after the deadline may be the last one the result is waiting for. */
  async onMessage(message) {
    const terms = this.ctx.storage.kv.get("terms");
    if (terms && bidAmount(message) > 0) await this.setTimer("close", terms.closesAt + MARGIN_MS);
  }
}
