/**
 * Stores when this device first saw a post whose own time is missing or in the future. The list of threads sorts such a post by this
 * arrival time. `rules/threads/order.ts` has the rules.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { type ArrivalList, type Dated, timeOf, withArrival } from "../../rules/threads/order.js";
import type { Address } from "../../rules/types.js";

const PREFIX = "threads/arrivals/";

/** The address of a large group is longer than a key may be. Two groups that share a key only share one bounded list. */
const keyOf = (conversation: Address): string => PREFIX + conversation.slice(0, 1_000);

export class Arrivals {
  readonly #endpoint: Endpoint;
  /** By key. An arrival never changes, so another tab's writes are read only when one is missing here. */
  #lists: Promise<Map<string, ArrivalList>> | undefined;
  #lastTime = 0;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Returns the time by which the list sorts a post. If the post needs an arrival, the first call in any tab fixes it. */
  async timeOf(conversation: Address, post: Dated): Promise<number> {
    const { values, log } = this.#endpoint;
    const lists = await (this.#lists ??= values
      .list<ArrivalList>(PREFIX)
      .catch(log.onFailure("reading arrival times"))
      .then((all) => new Map(all)));
    const [key, now] = [keyOf(conversation), this.#endpoint.now()];
    const known = timeOf(post, lists.get(key) ?? [], now);
    if (known !== undefined) return known;
    const arrival = (this.#lastTime = Math.max(now, this.#lastTime + 1));
    const add = (list: ArrivalList = []) => withArrival(list, post.hash, arrival);
    // The list must also work on a store that is full, though its order may then change at a reload.
    const list =
      (await values.update(key, add).catch(log.onFailure("storing an arrival time", { conversation }))) ??
      add(lists.get(key));
    lists.set(key, list);
    return timeOf(post, list, now) ?? arrival;
  }
}
