// An agent that closes an auction fairly, although its bidders close their laptops or lie. docs/deadlines.md explains it.
// Each auction has its own object and its own group. A bid is a post such as "Bid 120".
import { readContent, withContext } from "@conclave/client";
import { judgePost } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";

/** The backend's clock may be a little behind the object's, and it dates a post just before it stores it. */
const MARGIN_MS = 2_000;

/** A bid says nothing else: a second part could add a condition. Returns 0 for any other post. */
function amountOf({ content }) {
  const { body, text } = readContent(content);
  return body.length === 1 ? Number(/^Bid (\d{1,9})$/.exec(text)?.[1] ?? 0) : 0;
}

const listOf = (bids) => [...new Set(bids.map(({ from }) => from))].join(", ");

/** Returns the bids among `posts`, except the late ones and those of a retired device. A bid's `time` can be missing. */
async function bidsOf(endpoint, { address, closesAt }, posts) {
  const bids = [];
  for await (const post of posts) {
    const amount = amountOf(post);
    if (amount === 0) continue;
    const [time] = await endpoint.receivedAt(address, [post.hash]);
    if (time > closesAt) continue;
    const { from, device } = await judgePost(endpoint, address, post);
    if (device === "ok") bids.push({ from, amount, time, hash: post.hash });
  }
  return bids;
}

/** The highest bid wins, and of two equal ones the earlier. The text also names whose bid could not be counted. */
function resultOf(certified, awaited) {
  const { dated = [], undated = [] } = Object.groupBy(certified, ({ time }) => (time ? "dated" : "undated"));
  const [best] = dated.sort((one, other) => other.amount - one.amount || one.time - other.time);
  const sentences = [best ? `Sold to ${best.from} for ${best.amount}.` : "Not sold."];
  if (awaited.length > 0) sentences.push(`Not certified in time: a bid of ${listOf(awaited)}.`);
  if (undated.length > 0) sentences.push(`Not counted, because its time is unknown: a bid of ${listOf(undated)}.`);
  return sentences.join(" ");
}

/** Posts at most once for each key, because a timer can come twice. It waits for no member. */
async function say(endpoint, address, key, text) {
  if (await endpoint.findSent(address, key)) return;
  let after = null;
  for await (const { hash } of endpoint.history(address)) after = hash;
  const post = withContext(text, { at: await endpoint.checkedNow(), after });
  await endpoint.sendOnce(address, key, post, { until: "stored" });
}

export class Auctioneer extends AgentObject {
  /** `address` is the group of this agent and the bidders. The times are in milliseconds since the epoch. */
  async begin({ address, closesAt, graceEndsAt }) {
    this.ctx.storage.kv.put("terms", { address, closesAt, graceEndsAt });
    await this.setTimer("close", closesAt + MARGIN_MS);
    // Strangers can delay a conversation that is not accepted.
    await this.use((endpoint) => endpoint.accept(address));
  }

  async onTimer(name, { endpoint, catchUp }) {
    const terms = this.ctx.storage.kv.get("terms");
    const { address, graceEndsAt } = terms;
    if (await endpoint.findSent(address, "result")) return;
    const isGraceOver = Date.now() >= graceEndsAt;
    const announced = await bidsOf(endpoint, terms, await catchUp(address));
    // The history comes second, so a bid that is certified meanwhile is not missed.
    const certified = await bidsOf(endpoint, terms, endpoint.history(address));
    const awaited = announced.filter(({ hash }) => !certified.some((bid) => bid.hash === hash));
    if (awaited.length === 0 || isGraceOver) return say(endpoint, address, "result", resultOf(certified, awaited));

    const end = new Date(graceEndsAt).toUTCString();
    const call = `Closed. A bid of ${listOf(awaited)} is not certified. Everybody, please come online by ${end}.`;
    await say(endpoint, address, "grace", call);
    await this.setTimer(name, graceEndsAt);
  }

  /** A bid that is certified after the deadline may be the last one that was awaited. */
  async onMessage(message) {
    const terms = this.ctx.storage.kv.get("terms");
    if (terms && amountOf(message) > 0) await this.setTimer("close", terms.closesAt + MARGIN_MS);
  }
}
