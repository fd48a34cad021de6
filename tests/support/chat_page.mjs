// Helpers that perform user actions on a page that renders `<Chat>`.

/** @import { Page } from "playwright-core" */

/** @param {Page} page @param {string} name */
export const press = (page, name) =>
  page
    .getByRole("button", { name, exact: true })
    .or(page.getByRole("link", { name, exact: true }))
    .click();

/** @param {Page} page @param {string} text */
export async function send(page, text) {
  const field = page.getByRole("textbox", { name: "Message" });
  // Wait for the message field first. Unlike `waitForPaint`, this survives a navigation and waits for the chat to
  // appear.
  await field.waitFor();
  await waitForPaint(page);
  await field.fill(text);
  await press(page, "Send");
}

/**
 * Presses Enter in the message field once the chat can send. A chat that is still loading ignores the key.
 * @param {Page} page
 */
export async function sendWithEnter(page) {
  const composer = page.locator(".conclave-field", { has: page.locator("button[aria-disabled=false]") });
  await composer.getByRole("textbox").press("Enter");
}

/** @param {Page} page @param {string} text */
export const waitForCertified = (page, text) =>
  page.locator(".conclave-post[data-status=certified]", { hasText: text }).waitFor();

/**
 * Exports the open conversation into `file`.
 * @param {Page} page @param {string} file
 */
export async function exportTo(page, file) {
  await press(page, "Export");
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Save the file")]);
  await download.saveAs(file);
}

/**
 * Waits until the browser has painted the page and notified the chat of which elements are visible. Without this wait,
 * a test could reply before that happens, which a person could not.
 * @param {Page} page
 */
export function waitForPaint(page) {
  return page.evaluate(async () => {
    // Wait for two rounds of intersection callbacks, because a chat that has just appeared is not notified until the
    // second round.
    for (let round = 0; round < 2; round++)
      await new Promise((resolve) =>
        new IntersectionObserver((_, one) => resolve(one.disconnect())).observe(document.body),
      );
  });
}

/**
 * Returns the number of files whose records the page's origin has stored.
 * @param {Page} page
 */
export function countSavedFiles(page) {
  return page.evaluate(async () => {
    /** @template T @param {IDBRequest<T>} request @returns {Promise<T>} */
    const resultOf = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const { name } = (await indexedDB.databases()).find((one) => one.name?.endsWith(" files")) ?? {};
    if (name === undefined) return 0;
    const database = await resultOf(indexedDB.open(name));
    const records = IDBKeyRange.bound(["record"], ["record", []]);
    return resultOf(database.transaction("files").objectStore("files").count(records)).finally(() => database.close());
  });
}
