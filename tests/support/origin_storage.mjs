// Reads everything that a browser stores for a page's origin, as the next person at that browser could.

/**
 * Returns each row of each IndexedDB database, each item of local and session storage, and each cached response as a
 * line of text. Bytes are decoded as Latin-1, so equal lines mean equal bytes. Runs in a page.
 */
export async function dumpOrigin() {
  /** @template T @param {IDBRequest<T>} request @returns {Promise<T>} */
  const done = (request) =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });
  const latin1 = new TextDecoder("latin1");
  const lines = [];
  for (const { name = "" } of await indexedDB.databases()) {
    const database = await done(indexedDB.open(name));
    for (const table of database.objectStoreNames) {
      const rows = database.transaction(table).objectStore(table);
      const [keys, values] = await Promise.all([done(rows.getAllKeys()), done(rows.getAll())]);
      const texts = values.map((value) => (ArrayBuffer.isView(value) ? latin1.decode(value) : JSON.stringify(value)));
      lines.push(...keys.map((key, index) => `${name} | ${table} | ${JSON.stringify(key)} | ${texts[index]}`));
    }
    database.close();
  }
  for (const storage of [localStorage, sessionStorage])
    lines.push(...Object.entries(storage).map(([key, value]) => `storage | ${key} | ${value}`));
  for (const name of await caches.keys()) {
    const cache = await caches.open(name);
    for (const request of await cache.keys())
      lines.push(`${name} | ${request.url} | ${await (await cache.match(request))?.text()}`);
  }
  return lines;
}

/**
 * Returns the start of each line of `dumpOrigin` in which one of `secrets` occurs.
 * @param {{ evaluate(run: typeof dumpOrigin): Promise<string[]> }} page @param {string[]} secrets
 */
export async function findInOrigin(page, secrets) {
  const lines = await page.evaluate(dumpOrigin);
  return lines.filter((line) => secrets.some((secret) => line.includes(secret))).map((line) => line.slice(0, 200));
}
