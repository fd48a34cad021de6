/**
 * Gives a user's next device the messages that none of that user's devices has certified. The outbox forgets a message when it is
 * posted, and the device that it was posted to may never return.
 *
 * The message keeps its key, so no device gets it twice.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { hashOf } from "../../rules/approvals/check.js";
import { KEEP_MS } from "../../rules/delivery/entry.js";
import type { PostEvent } from "../../rules/events.js";
import { messageKey } from "../../rules/messages/message.js";
import { readingOf } from "../../rules/threads/rows.js";
import type { UserAddress } from "../../rules/types.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { LIST_AGE_MS_MAX } from "../../rules/users/device_list.js";
import { Outbox } from "../delivery/outbox.js";
import { watchDevices } from "../users/devices.js";
import { Directory } from "../users/directory.js";

export class Redelivery {
  readonly #endpoint: Endpoint;
  readonly #reviews = new KeyedQueue<UserAddress>();
  readonly #logFailure: (error: unknown) => undefined;

  /** Reviews each user now, and whenever that user's stored devices change. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#logFailure = endpoint.log.onFailure("sending to a new device");
    const review = (user: UserAddress) => this.#reviews.join(user, () => this.#review(user)).catch(this.#logFailure);
    watchDevices(endpoint, review);
    const reviewAll = async (): Promise<void> => {
      if (this.#uncertified().length > 0) for (const user of await Directory.of(endpoint).users()) await review(user);
    };
    reviewAll().catch(this.#logFailure);
  }

  #uncertified(): PostEvent[] {
    return this.#endpoint.state.posts.filter(({ author }) => author === this.#endpoint.address);
  }

  async #review(user: UserAddress): Promise<void> {
    const endpoint = this.#endpoint;
    // This device has its user's messages, and shares them only with consent.
    const devices = (user === endpoint.user ? [] : await Directory.of(endpoint).stored(user)) ?? [];
    for (const { address, content } of this.#uncertified()) {
      const payload = devices.some(({ agent }) => agent === address) && readingOf(content).message?.payload;
      if (!payload) continue;
      const at = Date.parse(payload.at);
      // The list by which the message was sent may have been this much older than the message.
      const next = devices.filter(
        ({ state, registeredAt }) => state === "active" && registeredAt > at - LIST_AGE_MS_MAX,
      );
      if (next.length === 0 || endpoint.now() > at + KEEP_MS) continue;
      const key = messageKey(await hashOf(payload));
      const sent = await Promise.all(devices.map(({ agent }) => endpoint.findSent(agent, key)));
      const posted = devices.flatMap(({ agent }, index) => (sent[index] ? [agent] : []));
      // Without a post under this key, the app has sent it with `Endpoint.send`, to that one device.
      if (posted.length === 0 || sent.some((post) => post?.isCertified)) continue;
      if (next.every(({ agent }) => posted.includes(agent))) continue;
      const entry = { to: user, key, posted, until: at + KEEP_MS, payer: endpoint.address };
      await endpoint.part(Outbox).add({ ...entry, payload: { kind: "message", content }, audience: "current" });
    }
  }
}
