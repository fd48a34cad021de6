// Writes a long certified history straight into a store. Sending ten thousand posts would take a quarter of an hour.

/** @import { Page } from "playwright-core" */

/** @typedef {{ payload: string, signatures: { protected: string }[] }} SignedMessage */

/**
 * Runs in a page. Appends `posts` posts to the store `reader`, as copies of its last post with new ids and real signatures.
 *
 * Both stores must be closed. `reader` must hold one conversation, with the agent of `writer`, who sent the last of at least two
 * posts. The writer's store is not changed, so that agent must not be opened again.
 * `last` is the exported line of that post.
 * @param {{ reader: string, writer: string, posts: number, last: string }} options
 */
async function lengthenHistory({ reader, writer, posts, last }) {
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
  const digest = async (artifact, ...parts) =>
    new Uint8Array(
      await crypto.subtle.digest(
        "SHA-256",
        Uint8Array.from([utf8(`org.social-harness/client/v2/${artifact}\0`), ...parts].flatMap((part) => [...part])),
      ),
    );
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

  const databases = await Promise.all([reader, writer].map((name) => done(indexedDB.open(name))));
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

  // The last post is the template. Spreading keeps the order of members, so the JSON stays canonical.
  const [store] = databases;
  const state = await read(store, "conversation_state", IDBKeyRange.lowerBound([]));
  const deliveries = await read(store, "sequences", ["delivery"]);
  const id = state.conversation_id;
  const { actionCertifiedRecord: template, durabilityCertificate } = JSON.parse(last);
  const lastRow = await done(
    store.transaction("certified_records").objectStore("certified_records").get([id, state.head_ordinal]),
  );

  /** Signs a member's statement again, about `subject`. @param {SignedMessage} message @param {string} subject */
  async function signAgain({ payload, signatures: [header] }, subject) {
    const claims = parse(decode(payload));
    const field = subject.startsWith("ach_") ? "actionHash" : "recordHash";
    const body = json({ ...parse(decode(claims.body)), [field]: subject });
    const messageId = `msg_${encode((await digest("evidence-message-id", bytesOf(claims.senderAgentId), body)).slice(0, 16))}`;
    const signed = utf8(`${header.protected}.${encode(json({ ...claims, body: encode(body), messageId }))}`);
    return new Uint8Array(await crypto.subtle.sign("Ed25519", keys.get(claims.senderAgentId), signed));
  }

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
    for (const [index, signature] of signatures.entries()) row.set(signature, row.length - SIGNATURES_FROM_END[index]);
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
  for (const database of databases) database.close();
}

/**
 * Gives a new agent a store of its name with a conversation of `posts` posts, at least two. `page` is of the deployment's origin.
 * @param {Page} page @param {string} reader @param {number} posts
 */
export async function writeLongHistory(page, reader, posts) {
  const writer = `${reader}-writer`;
  const last = await page.evaluate(
    async (names) => {
      const { Endpoint } = await import("/client/index.js");
      const endpoints = await Promise.all(
        names.map((name) => Endpoint.open({ url: location.origin, name, storageName: name })),
      );
      const messages = endpoints[0].messages()[Symbol.asyncIterator]();
      for (const text of ["the first post", "a post of ordinary length, as people write them"]) {
        await endpoints[1].send(`agent:${names[0]}`, text);
        await (await messages.next()).value?.acknowledge();
      }
      const exported = await (await endpoints[0].export(`agent:${names[1]}`, { ending: false })).text();
      for (const endpoint of endpoints) await endpoint.close();
      return String(exported.split("\n").findLast((line) => line.startsWith('{"actionCertifiedRecord"')));
    },
    [reader, writer],
  );
  await page.evaluate(lengthenHistory, { reader, writer, posts: posts - 2, last });
}
