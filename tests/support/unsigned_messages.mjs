// Messages of a thread that have the right form and no true signature, for the tests of the rules and for imitated endpoints.

import { createHash } from "node:crypto";

/** A card and a signature that only look like those of a statement. */
export const UNSIGNED = { card: { payload: "a", signatures: [{ protected: "a", signature: "a" }] }, jws: "a..a" };

/** A hash that stands for a name. @param {string | number} name */
export const hashFor = (name) => createHash("sha256").update(String(name)).digest("base64url");

/** The content of Lee's first message to `user:me`, unless `fields` change its payload. @param {string} text */
export function unsignedMessage(text, fields = {}) {
  const payload = {
    kind: "message",
    version: 1,
    by: "user:lee",
    at: "2026-10-21T12:00:00.000Z",
    salt: "A".repeat(22),
    thread: { members: ["user:lee", "user:me"], subject: null },
    body: hashFor(text),
    parents: [],
    had: 0,
    replyTo: null,
    mixed: false,
    ...fields,
  };
  return [
    { type: "text", text },
    { type: "data", value: { conclave: "message", statement: { ...UNSIGNED, payload } } },
  ];
}
