// Well-behaved clients that serve as the victims in attack tests. Each `act()` makes one call that must succeed while
// the attack is running.

/** @typedef {{ act: () => Promise<unknown>, leave?: () => void }} Victim */
import { connect } from "./clients.mjs";
import { groupId, groupMessage, groupTopic } from "./envelopes.mjs";
import { TRANSPORTS } from "./subscriber.mjs";

/**
 * Returns a victim that publishes to a new topic on each call, like an agent starting a conversation.
 * @param {string} url @param {Record<string, string>} headers @returns {Victim}
 */
export function initiator(url, headers) {
  const { publish } = connect(url);
  return { act: () => publish.publish({ envelopes: [groupMessage(groupId(), "hello")] }, { headers }) };
}

/**
 * Returns a victim that publishes an envelope on each call, and waits to receive it over its WebSocket subscription.
 * @param {string} url @returns {Promise<Victim>}
 */
export async function listener(url) {
  const { publish } = connect(url);
  const group = groupId();
  const stream = await TRANSPORTS["a WebSocket"].open(url);
  stream.update(1, [{ topic: groupTopic(group) }]);
  await stream.next();
  await stream.next();
  let sent = 0;
  let received = 0;
  /** @param {number} count */
  const receive = async (count) => {
    while (received < count) {
      const frame = await stream.next();
      if (frame?.case !== "messages") throw new Error(`the stream has ended: ${JSON.stringify(stream.ended)}`);
      received += frame.value.envelopes.length;
    }
  };
  let receiving = Promise.resolve();
  return {
    act() {
      const count = ++sent;
      receiving = receiving.then(() => receive(count));
      return Promise.all([publish.publish({ envelopes: [groupMessage(group, `${count}`)] }), receiving]);
    },
    leave: () => stream.leave(),
  };
}
