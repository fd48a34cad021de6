// Locates files in the repository checkout that contains this folder.

import path from "node:path";

/** Returns the absolute path of a file that is given relative to the checkout's root. */
export const checkoutPath = (/** @type {string[]} */ ...segments) =>
  path.join(import.meta.dirname, "../../..", ...segments);
