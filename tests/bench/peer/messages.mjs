// Publishes and reads messages, and checks that each one arrives, so that a broken side cannot look fast.

import { randomBytes } from "node:crypto";

const MESSAGE_BYTES = 1024;

/**
 * Publishes `count` new messages, one at a time. Each must be acknowledged, and be the next delivery to `author` and to
 * all `readers`. Returns the messages.
 */
export async function publishEach(count, author, readers = []) {
  const texts = [];
  while (texts.length < count) {
    const text = randomBytes(MESSAGE_BYTES / 2).toString("hex");
    await Promise.all([author.publish(text), ...[author, ...readers].map((client) => expectDelivery(client, text))]);
    texts.push(text);
  }
  return texts;
}

/** Resolves when the next delivery arrives at `client`, and rejects unless it contains `text`. */
async function expectDelivery(client, text) {
  const delivery = await client.nextDelivery();
  if (!delivery.includes(text)) throw new Error(`expected a message, but received ${delivery}`);
}

/** Reads the topic's first page, and throws unless it contains all `texts` in order. */
export async function readAll(client, texts) {
  const page = await client.readPage(texts.length);
  let position = 0;
  for (const [index, text] of texts.entries()) {
    const found = page.indexOf(text, position);
    if (found < 0) throw new Error(`message ${index} is missing from the page, or is out of order`);
    position = found + text.length;
  }
}
