// Writes long certified histories straight into a store. Sending ten thousand posts would take a quarter of an hour.

/** @import { Page } from "playwright-core" */

/** @typedef {{ payload: string, signatures: { protected: string }[] }} SignedMessage */

/** The text of every post: 100 bytes. */
export const POST_TEXT = "A post of ordinary length, as people write them. ".repeat(3).slice(0, 100);

/** The posts of each conversation that are really sent. The first has another form, so the second is the one to copy. */
const POSTS_SENT = 2;

/**
 * Runs in a page. Appends `posts` posts to conversations of the store `reader`, as copies of their last posts with new ids and real
 * signatures.
 *
 * All stores must be closed. `last` is the exported line of a conversation's last post, and `writer` is the store of its author. That
 * store is not changed, so its agent must not be opened again.
 * @param {{ reader: string, posts: number, conversations: { writer: string, last: string }[] }} options
 */
async function lengthenHistories({ reader, posts, conversations }) {
  const POSTS_A_TRANSACTION = 200;
  const TOKEN_AT = 65;
  const POST_ID_AT = 111;
  const SIGNATURES_FROM_END = [260, 195, 129, 64];
  const { hostOf } = await import("/client/endpoint/host/select.js");
  /** @param {string} text */
  const utf8 = (text) => new TextEncoder().encode(text);
  /** @param {Uint8Array} bytes */
  const parse = (bytes) => JSON.parse(new TextDecoder().decode(bytes));
  /** @param {Uint8Array} bytes */
  const encode = (bytes) => bytes.toBase64({ alphabet: "base64url", omitPadding: true });
  /** @param {string} text */
  const decode = (text) => Uint8Array.fromBase64(text, { alphabet: "base64url" });
  /** @param {unknown} value */
  const json = (value) => utf8(JSON.stringify(value));
  const random = () => crypto.getRandomValues(new Uint8Array(32));
  /** @param {string} id */
  const bytesOf = (id) => decode(id.slice(4));
  /** @param {string} artifact @param {...Uint8Array} parts */
  async function digest(artifact, ...parts) {
    const all = [utf8(`org.social-harness/client/v2/${artifact}\0`), ...parts];
    const joined = new Uint8Array(all.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const part of all) {
      joined.set(part, at);
      at += part.length;
    }
    return new Uint8Array(await crypto.subtle.digest("SHA-256", joined));
  }
  /** @param {string} prefix @param {string} artifact @param {unknown} value */
  const hash = async (prefix, artifact, value) => prefix + encode(await digest(artifact, json(value)));
  /** @template T @param {IDBRequest<T>} request @returns {Promise<T>} */
  const done = (request) =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });
  /** @param {IDBDatabase} database @param {string} table @param {IDBValidKey | IDBKeyRange} key */
  const read = async (database, table, key) =>
    parse(await done(database.transaction(table).objectStore(table).get(key)));

  const names = [reader, ...conversations.map(({ writer }) => writer)];
  const databases = await Promise.all(names.map((name) => done(indexedDB.open(name))));
  const keys = new Map();
  for (const database of databases) {
    const seed = await hostOf(database.name)
      .vault(database.name)
      .unwrap((await read(database, "local", ["agent"])).seed);
    const pkcs8 = Uint8Array.of(...Uint8Array.fromHex("302e020100300506032b657004220420"), ...decode(String(seed)));
    keys.set(
      (await read(database, "identity_binding", [1])).agent_id,
      await crypto.subtle.importKey("pkcs8", pkcs8, "Ed25519", false, ["sign"]),
    );
  }

  const [store] = databases;
  const deliveries = await read(store, "sequences", ["delivery"]);

  /** Signs a member's statement again, about `subject`. @param {SignedMessage} message @param {string} subject */
  async function signAgain({ payload, signatures: [header] }, subject) {
    const claims = parse(decode(payload));
    const field = subject.startsWith("ach_") ? "actionHash" : "recordHash";
    const body = json({ ...parse(decode(claims.body)), [field]: subject });
    const messageId = `msg_${encode((await digest("evidence-message-id", bytesOf(claims.senderAgentId), body)).slice(0, 16))}`;
    const signed = utf8(`${header.protected}.${encode(json({ ...claims, body: encode(body), messageId }))}`);
    return new Uint8Array(await crypto.subtle.sign("Ed25519", keys.get(claims.senderAgentId), signed));
  }

  /** The last post is the template. Spreading keeps the order of members, so the JSON stays canonical. @param {string} last */
  async function lengthen(last) {
    const { actionCertifiedRecord: template, durabilityCertificate } = JSON.parse(last);
    const id = template.recordCore.action.conversationId;
    const state = await read(store, "conversation_state", [id]);
    const lastRow = await done(
      store.transaction("certified_records").objectStore("certified_records").get([id, state.head_ordinal]),
    );

    /** Returns the next row: the last one with new ids and signatures. `store/rows/certified.rs` has its layout. */
    async function nextRow() {
      const postId = random();
      const previousRecordHash = state.head_record_hash;
      const postIntent = { ...template.recordCore.action.postIntent, postId: `pst_${encode(postId)}` };
      const postIntentHash = await hash("pit_", "post-intent", postIntent);
      const action = { ...template.recordCore.action, postIntent, postIntentHash, previousRecordHash };
      const actionHash = await hash("ach_", "action", action);
      const recordHash = await hash("rch_", "record", { ...template.recordCore, action, actionHash });
      Object.assign(state, { head_record_hash: recordHash, head_ordinal: state.head_ordinal + 1 });
      const row = lastRow.slice();
      row.set(bytesOf(recordHash));
      row.set(random(), TOKEN_AT);
      new DataView(row.buffer).setBigUint64(TOKEN_AT + 32, BigInt(deliveries.next++));
      row.set([...postId, ...bytesOf(previousRecordHash)], POST_ID_AT);
      const signatures = await Promise.all([
        ...template.actionCertificate.signatures.map((/** @type {SignedMessage} */ one) => signAgain(one, actionHash)),
        ...durabilityCertificate.votes.map((/** @type {SignedMessage} */ one) => signAgain(one, recordHash)),
      ]);
      for (const [index, signature] of signatures.entries())
        row.set(signature, row.length - SIGNATURES_FROM_END[index]);
      return row;
    }

    for (let left = posts; left > 0; left -= POSTS_A_TRANSACTION) {
      const rows = new Map();
      while (rows.size < Math.min(left, POSTS_A_TRANSACTION)) rows.set(state.head_ordinal + 1, await nextRow());
      const transaction = store.transaction(store.objectStoreNames, "readwrite");
      for (const [ordinal, row] of rows) transaction.objectStore("certified_records").put(row, [id, ordinal]);
      transaction.objectStore("conversation_state").put(json(state), [id]);
      transaction.objectStore("sequences").put(json(deliveries), ["delivery"]);
      await new Promise((resolve, reject) => {
        transaction.oncomplete = resolve;
        transaction.onabort = () => reject(transaction.error);
      });
    }
  }

  // Side by side, because each digest and signature waits for another thread.
  await Promise.all(conversations.map(({ last }) => lengthen(last)));
  for (const database of databases) database.close();
}

/**
 * Runs in a page. New agents send the first posts of each conversation, and the reader reads them. Returns the exported line of each
 * conversation's last post.
 * @param {{ url: string, reader: string, writers: string[], texts: string[] }} options
 */
async function beginConversations({ url, reader, writers, texts }) {
  const { Endpoint, withContext } = await import("/client/index.js");
  const WRITERS_AT_ONCE = 10;
  const endpoint = await Endpoint.open({ url, name: reader, storageName: reader });
  const messages = endpoint.messages()[Symbol.asyncIterator]();

  /** @param {string} writer */
  async function write(writer) {
    // A worker for each would compile the module again.
    const author = await Endpoint.open({ url, name: writer, storageName: writer, worker: false });
    await endpoint.accept(author.address);
    for (const text of texts)
      await author.send(endpoint.address, withContext(text, { at: await author.checkedNow(), after: null }));
    return author;
  }

  const conversations = [];
  for (let from = 0; from < writers.length; from += WRITERS_AT_ONCE) {
    const batch = writers.slice(from, from + WRITERS_AT_ONCE);
    const authors = await Promise.all(batch.map(write));
    for (let left = batch.length * texts.length; left > 0; left -= 1)
      await (await messages.next()).value?.acknowledge();
    for (const [index, author] of authors.entries()) {
      await author.close();
      const lines = (await (await endpoint.export(author.address, { ending: false })).text()).split("\n");
      const last = String(lines.findLast((line) => line.startsWith('{"actionCertifiedRecord"')));
      conversations.push({ writer: batch[index], last });
    }
  }
  await endpoint.close();
  return conversations;
}

/**
 * Gives a new agent a store of its name, with `conversations` conversations of two. Each has `posts` acknowledged posts of the other
 * member, at least two. Returns their addresses. The origin of `page` must serve the client under `/client/`.
 * @param {Page} page @param {string} reader @param {number} posts
 */
export async function writeLongHistory(
  page,
  reader,
  posts,
  { conversations = 1, url = new URL(page.url()).origin } = {},
) {
  const writers = Array.from({ length: conversations }, (_, index) => `${reader}-writer-${index}`);
  const begun = await page.evaluate(beginConversations, {
    url,
    reader,
    writers,
    texts: Array(POSTS_SENT).fill(POST_TEXT),
  });
  await page.evaluate(lengthenHistories, { reader, posts: posts - POSTS_SENT, conversations: begun });
  return writers.map((writer) => `agent:${writer}`);
}
