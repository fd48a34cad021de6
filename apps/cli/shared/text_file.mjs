// Reads the text files that users save. It is separate from `files.mjs`, which must load before `npm install` has run.

import fs from "node:fs";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";

/** Reads a text file in UTF-8, or in the encoding that its byte order mark names. */
export const readText = (/** @type {string} */ file) => legacyHookDecode(fs.readFileSync(file));
