// Overrides an origin's storage quota the way DevTools does, so that Chromium rejects writes with a real
// `QuotaExceededError`.

/** The initial quota, which is more than any test stores. */
const QUOTA_BYTES = 8 * 2 ** 20;

/**
 * Takes control of the origin's quota, and returns functions that exhaust it (`fill`) and restore it (`free`).
 *
 * Call this before the origin stores anything. Chromium caches the amount of free space for 30 seconds, or until a
 * write exceeds it. The quota therefore starts small, and `fill` makes an oversized write to invalidate the cache.
 * @param {import("playwright-core").Page} page A page on the origin. It must stay open.
 */
export async function controlQuota(page) {
  const { origin } = new URL(page.url());
  const session = await page.context().newCDPSession(page);
  const set = (/** @type {number} */ quotaSize) =>
    session.send("Storage.overrideQuotaForOrigin", { origin, quotaSize });
  await set(QUOTA_BYTES);
  return {
    async fill() {
      await set(1);
      await page.evaluate(writeBeyondQuota, QUOTA_BYTES);
    },
    free: () => set(QUOTA_BYTES),
  };
}

/**
 * Attempts to write more than `bytes` bytes to IndexedDB, and rejects if the write succeeds. Runs in the page. The data
 * is random because Chromium compresses stored values.
 * @param {number} bytes
 */
function writeBeyondQuota(bytes) {
  const pieces = Array.from({ length: bytes / 2 ** 16 + 1 }, () => crypto.getRandomValues(new Uint8Array(2 ** 16)));
  return new Promise((resolve, reject) => {
    const request = indexedDB.open("filler");
    request.onupgradeneeded = () => request.result.createObjectStore("pieces").put(pieces, 0);
    request.onerror = resolve;
    request.onsuccess = () => reject(new Error("the quota does not hold"));
  });
}
