// Takes a site's storage away for real, as DevTools does. Chromium then refuses writes with its own
// `QuotaExceededError`.

/** More than any test stores. */
const QUOTA_BYTES = 8 * 2 ** 20;

/**
 * Call it before the origin stores anything. Chromium remembers the free space for 30 seconds, or until a write needs
 * more. So the quota begins small, and `fill` makes such a write.
 * @param {import("playwright-core").Page} page A page of the origin. It must stay open.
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

/** Runs in the page. The bytes are random, because Chromium compresses values. @param {number} bytes */
function writeBeyondQuota(bytes) {
  const pieces = Array.from({ length: bytes / 2 ** 16 + 1 }, () => crypto.getRandomValues(new Uint8Array(2 ** 16)));
  return new Promise((resolve, reject) => {
    const request = indexedDB.open("filler");
    request.onupgradeneeded = () => request.result.createObjectStore("pieces").put(pieces, 0);
    request.onerror = resolve;
    request.onsuccess = () => reject(new Error("the quota does not hold"));
  });
}
