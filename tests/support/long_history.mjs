// Writes a long certified history straight into a store. Sending ten thousand posts would take a quarter of an hour.

/** @import { Page } from "playwright-core" */

/** @typedef {[table: string, key: IDBValidKey, value: object]} Row */
/** @typedef {Record<"evidence_kind" | "evidence_key" | "subject_id" | "canonical_evidence", string>} Evidence */

/**
 * Runs in a page. Appends `posts` posts to the store `reader`, as copies of its last post with new ids and real signatures.
 *
 * Both stores must be closed. `reader` must hold one conversation, with the agent of `writer`, who sent the last of at least two
 * posts. The writer's store is not changed, so that agent must not be opened again.
 * @param {{ reader: string, writer: string, posts: number }} options
 */
async function lengthenHistory({ reader, writer, posts }) {
  const POSTS_A_TRANSACTION = 200;
  const { hostOf } = await import("/client/host/select.js");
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
  /** @param {string} prefix */
  const randomId = (prefix) => prefix + encode(crypto.getRandomValues(new Uint8Array(32)));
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

  // The last post's rows are the templates. Spreading keeps the order of members, so the JSON stays canonical.
  const [store] = databases;
  const state = await read(store, "conversation_state", IDBKeyRange.lowerBound([]));
  const id = state.conversation_id;
  const [staged, delivery, obligation] = await Promise.all(
    ["staged_records", "pending_deliveries", "dissemination_obligations"].map((table) =>
      read(store, table, [id, state.head_record_hash]),
    ),
  );
  const [deliveries, obligations] = await Promise.all(
    ["delivery", "obligation"].map((name) => read(store, "sequences", [name])),
  );
  const lastCore = JSON.parse(staged.canonical_record_core);
  const evidence = (await done(store.transaction("protocol_evidence").objectStore("protocol_evidence").getAll()))
    .map(parse)
    .filter((row) => [staged.action_hash, staged.record_hash].includes(row.subject_id));

  /** @param {Evidence} row @param {string} subject @returns {Promise<Row>} */
  async function signAgain(row, subject) {
    const {
      payload,
      signatures: [header],
    } = JSON.parse(row.canonical_evidence);
    const claims = parse(decode(payload));
    const body = utf8(JSON.stringify(parse(decode(claims.body))).replace(row.subject_id, subject));
    const messageId = `msg_${encode((await digest("evidence-message-id", decode(row.evidence_key.slice(4)), body)).slice(0, 16))}`;
    const signed = encode(json({ ...claims, body: encode(body), messageId }));
    const signature = encode(
      new Uint8Array(
        await crypto.subtle.sign("Ed25519", keys.get(row.evidence_key), utf8(`${header.protected}.${signed}`)),
      ),
    );
    const canonical_evidence = JSON.stringify({ payload: signed, signatures: [{ ...header, signature }] });
    return [
      "protocol_evidence",
      [id, row.evidence_kind, subject, row.evidence_key],
      { ...row, subject_id: subject, canonical_evidence },
    ];
  }

  /** @returns {Promise<Row[]>} */
  async function nextPost() {
    const [postId, previous] = [randomId("pst_"), state.head_record_hash];
    const postIntent = { ...lastCore.action.postIntent, postId };
    const action = {
      ...lastCore.action,
      postIntent,
      postIntentHash: await hash("pit_", "post-intent", postIntent),
      previousRecordHash: previous,
    };
    const core = { ...lastCore, action, actionHash: await hash("ach_", "action", action) };
    const record_hash = await hash("rch_", "record", core);
    Object.assign(state, { head_record_hash: record_hash, head_ordinal: state.head_ordinal + 1 });
    const place = { conversation_id: id, previous_record_hash: previous, action_hash: core.actionHash };
    return [
      [
        "certified_records",
        [id, state.head_ordinal],
        { conversation_id: id, ordinal: state.head_ordinal, record_hash },
      ],
      [
        "staged_records",
        [id, record_hash],
        { ...staged, ...place, record_hash, post_id: postId, canonical_record_core: JSON.stringify(core) },
      ],
      [
        "proposal_locks",
        [id, previous],
        { ...place, predecessor_key: previous, canonical_action_core: JSON.stringify(action) },
      ],
      [
        "dissemination_obligations",
        [id, record_hash],
        { ...obligation, record_hash, obligation_sequence: obligations.next++ },
      ],
      [
        "pending_deliveries",
        [id, record_hash],
        {
          ...delivery,
          record_hash,
          delivery_sequence: deliveries.next++,
          delivery_token: randomId("dlv_"),
          acknowledged: true,
          canonical_message: delivery.canonical_message.replace(staged.post_id, postId),
        },
      ],
      ...(await Promise.all(
        evidence.map((row) => signAgain(row, row.subject_id === staged.action_hash ? core.actionHash : record_hash)),
      )),
    ];
  }

  for (let left = posts; left > 0; left -= POSTS_A_TRANSACTION) {
    /** @type {Row[]} */
    const rows = [
      ["conversation_state", [id], state],
      ["sequences", ["delivery"], deliveries],
      ["sequences", ["obligation"], obligations],
    ];
    for (let post = 0; post < Math.min(left, POSTS_A_TRANSACTION); post += 1) rows.push(...(await nextPost()));
    const transaction = store.transaction(store.objectStoreNames, "readwrite");
    for (const [table, key, row] of rows) transaction.objectStore(table).put(json(row), key);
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
  await page.evaluate(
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
      for (const endpoint of endpoints) await endpoint.close();
    },
    [reader, writer],
  );
  await page.evaluate(lengthenHistory, { reader, writer, posts: posts - 2 });
}
