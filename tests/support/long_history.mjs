// Writes long certified histories directly into a store, because sending ten thousand posts would take 15 minutes. Only
// two posts per conversation are actually sent. The rest are copies of the second post, with new ids and valid
// signatures. Start reading at `writeLongHistory`.

/** @import { KeyObject } from "node:crypto" */
/** @import { Page } from "playwright-core" */
/** @import { SignedMessage } from "./record_signing.mjs" */
import { randomBytes } from "node:crypto";
import { changeRecord, decode, encode, idToBytes, keyFromSeed, makeSigner } from "./record_signing.mjs";

/**
 * The fields of a conversation's state row that this module uses. The row's other fields are preserved.
 * @typedef {{ conversation_id: string, head_record_hash: string, head_ordinal: number }} State
 */
/** @typedef {{ reader: string, writers: string }} Credentials A user's login token, and an API key for the writers. */

/** The 100-byte text that every generated post contains. */
export const POST_TEXT = "A post of ordinary length, as people write them. ".repeat(3).slice(0, 100);

/** The number of posts that are actually sent. The first post has a different structure, so it cannot be copied. */
const POSTS_SENT = 2;
const POSTS_A_TRANSACTION = 500;

// Byte offsets within a row. The layout is defined in `store/rows/certified_record.rs`.
const TOKEN_AT = 65;
const POST_ID_AT = 111;
const SIGNATURES_FROM_END = [260, 195, 129, 64];

/**
 * Returns a function that builds a conversation's next row, with its post's hash, and advances the head in `state` to
 * it. `last` is the export line that corresponds to `lastRow`.
 * @param {{ last: string, lastRow: string, state: State }} conversation @param {Map<string, KeyObject>} keys
 */
function makeRowBuilder({ last, lastRow, state }, keys) {
  const { actionCertifiedRecord, durabilityCertificate } = JSON.parse(last);
  const { recordCore, actionCertificate } = actionCertifiedRecord;
  /** @param {SignedMessage[]} messages */
  const signersOf = (messages) => messages.map((message) => makeSigner(message, keys));
  const signers = signersOf(actionCertificate.signatures);
  const voters = signersOf(durabilityCertificate.votes);
  return (/** @type {number} */ deliverySequence) => {
    const postId = randomBytes(32);
    const previousRecordHash = state.head_record_hash;
    const changed = changeRecord(recordCore, { postId: `pst_${encode(postId)}` }, previousRecordHash);
    const { postIntentHash, actionHash, recordHash } = changed;
    Object.assign(state, { head_record_hash: recordHash, head_ordinal: state.head_ordinal + 1 });
    const row = Buffer.from(lastRow, "base64");
    row.set(idToBytes(recordHash));
    row.set(randomBytes(32), TOKEN_AT);
    row.writeBigUInt64BE(BigInt(deliverySequence), TOKEN_AT + 32);
    row.set(Buffer.concat([postId, idToBytes(previousRecordHash)]), POST_ID_AT);
    const signatures = [...signers.map((one) => one({ actionHash })), ...voters.map((one) => one({ recordHash }))];
    for (const [index, message] of signatures.entries())
      row.set(decode(message.signatures[0].signature), row.length - SIGNATURES_FROM_END[index]);
    return { row: row.toString("base64"), postIntentHash };
  };
}

/**
 * Reads each agent's key from its own store. Also reads the state and last row of each conversation in `ids` from the
 * store named `reader`. Runs in a page.
 * @param {{ reader: string, writers: string[], ids: string[] }} options
 */
async function readStores({ reader, writers, ids }) {
  const { hostForStore } = await import("/client/hosts/select_host.js");
  /** @template T @param {IDBRequest<T>} request @returns {Promise<T>} */
  const done = (request) =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });
  /** @param {IDBDatabase} database @param {string} table @param {IDBValidKey} key */
  const read = (database, table, key) => done(database.transaction(table).objectStore(table).get(key));
  /** @param {Parameters<typeof read>} place */
  const readJson = async (...place) => JSON.parse(new TextDecoder().decode(await read(...place)));

  const databases = await Promise.all([reader, ...writers].map((name) => done(indexedDB.open(name))));
  const agents = [];
  for (const database of databases) {
    const { seed } = await readJson(database, "local", ["agent"]);
    const { agent_id: id } = await readJson(database, "identity_binding", [1]);
    agents.push({ id, seed: String(await hostForStore(database.name).vault(database.name).unwrap(seed)) });
  }
  const [store] = databases;
  const ends = [];
  for (const id of ids) {
    const state = await readJson(store, "conversation_state", [id]);
    ends.push({ state, lastRow: (await read(store, "certified_records", [id, state.head_ordinal])).toBase64() });
  }
  const deliveries = await readJson(store, "sequences", ["delivery"]);
  for (const database of databases) database.close();
  return { agents, ends, deliveries };
}

/**
 * Appends `rows` to a conversation in the store `reader`, and stores the current time under each key in `arrivals`. The
 * last row must be the head of `state`. Runs in a page.
 * @param {{ reader: string, rows: string[], arrivals: string[][], state: State, deliveries: object }} options
 */
const appendRows = ({ reader, rows, arrivals, state, deliveries }) =>
  new Promise((resolve, reject) => {
    /** @param {unknown} value */
    const bytes = (value) => new TextEncoder().encode(JSON.stringify(value));
    const opening = indexedDB.open(reader);
    opening.onerror = () => reject(opening.error);
    opening.onsuccess = () => {
      const transaction = opening.result.transaction(opening.result.objectStoreNames, "readwrite");
      const first = state.head_ordinal + 1 - rows.length;
      for (const [index, row] of rows.entries())
        transaction
          .objectStore("certified_records")
          .put(Uint8Array.fromBase64(row), [state.conversation_id, first + index]);
      for (const key of arrivals) transaction.objectStore("local").put(bytes(Date.now()), key);
      transaction.objectStore("conversation_state").put(bytes(state), [state.conversation_id]);
      transaction.objectStore("sequences").put(bytes(deliveries), ["delivery"]);
      transaction.oncomplete = () => resolve(undefined);
      transaction.onabort = () => reject(transaction.error);
      opening.result.close();
    };
  });

/**
 * Creates the agents, has each writer send its first posts to the reader, and acknowledges them. Returns the export
 * line of each conversation's last post. Runs in a page.
 * @param {{ url: string, reader: string, writers: string[], texts: string[], credentials?: Credentials }} options
 */
async function startConversations({ url, reader, writers, texts, credentials }) {
  const { Endpoint, withContext } = await import("/client/index.js");
  const WRITERS_AT_ONCE = 10;
  const identity = credentials ? { credential: credentials.reader } : { name: reader };
  const endpoint = await Endpoint.open({ url, ...identity, storageName: reader });
  const messages = endpoint.messages()[Symbol.asyncIterator]();

  /** @param {string} writer */
  async function write(writer) {
    // Run the writers without workers, because each worker would compile the wasm module again.
    const options = { url, name: writer, storageName: writer, worker: /** @type {const} */ (false) };
    const author = await Endpoint.open({ ...options, ...(credentials && { credential: credentials.writers }) });
    await endpoint.accept(author.address);
    for (const text of texts)
      await author.send(endpoint.address, withContext(text, { at: await author.checkedNow(), after: null }));
    return author;
  }

  const lastLines = [];
  for (let from = 0; from < writers.length; from += WRITERS_AT_ONCE) {
    const batch = writers.slice(from, from + WRITERS_AT_ONCE);
    const authors = await Promise.all(batch.map(write));
    for (let left = batch.length * texts.length; left > 0; left -= 1)
      await (await messages.next()).value?.acknowledge();
    for (const author of authors) {
      await author.close();
      const lines = (await (await endpoint.export(author.address, { ending: false })).text()).split("\n");
      const last = String(lines.findLast((line) => line.startsWith('{"actionCertifiedRecord"')));
      lastLines.push(last);
    }
  }
  await endpoint.close();
  return lastLines;
}

/**
 * Creates the agent `reader`, with a store of the same name that contains `conversations` two-member conversations, and
 * returns their addresses. Each conversation has `posts` acknowledged posts (at least two) from the other member.
 *
 * The copied posts are missing from the writers' stores, so those agents must not be opened again. The origin of `page`
 * must serve the client under `/client/`.
 *
 * With `credentials`, the reader is a device of that user, and `reader` names only its store. With `hasArrivalTimes`,
 * each copied post also gets the row in which an endpoint notes when a post arrived.
 * @param {Page} page @param {string} reader @param {number} posts
 * @param {{ conversations?: number, url?: string, credentials?: Credentials, hasArrivalTimes?: boolean }} options
 */
export async function writeLongHistory(
  page,
  reader,
  posts,
  { conversations = 1, url = new URL(page.url()).origin, credentials, hasArrivalTimes = false } = {},
) {
  const writers = Array.from({ length: conversations }, (_, index) => `${reader}-writer-${index}`);
  const addresses = writers.map((writer) => `agent:${writer}`);
  const texts = Array(POSTS_SENT).fill(POST_TEXT);
  const lastLines = await page.evaluate(startConversations, { url, reader, writers, texts, credentials });
  const ids = lastLines.map((line) => JSON.parse(line).actionCertifiedRecord.recordCore.action.conversationId);
  const { agents, ends, deliveries } = await page.evaluate(readStores, { reader, writers, ids });
  const keys = new Map(agents.map(({ id, seed }) => [id, keyFromSeed(decode(seed))]));
  for (const [index, { state, lastRow }] of ends.entries()) {
    // Sign in Node, which is several times faster than a page, where each digest and signature waits for another
    // thread.
    const nextRow = makeRowBuilder({ last: lastLines[index], lastRow, state }, keys);
    for (let left = posts - POSTS_SENT; left > 0; left -= POSTS_A_TRANSACTION) {
      const built = Array.from({ length: Math.min(left, POSTS_A_TRANSACTION) }, () => nextRow(deliveries.next++));
      const rows = built.map(({ row }) => row);
      // The key is defined in `endpoint/arrival_times.rs`.
      const arrivals = hasArrivalTimes ? built.map((one) => ["arrival", addresses[index], one.postIntentHash]) : [];
      await page.evaluate(appendRows, { reader, rows, arrivals, state, deliveries });
    }
  }
  return addresses;
}
