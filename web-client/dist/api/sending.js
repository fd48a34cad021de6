/** Checks a post, and hands it to the store's owner. Nothing is awaited before that, so posts keep the order of their calls. */
import { SendError } from "../errors.js";
import { toBase64url } from "../util/base64url.js";
import { encodeContent, LONE_SURROGATE } from "./content.js";
/** @internal */
export async function send(client, to, content, options) {
  return { postId: await client.request("send", postOf(to, content, options), options.signal) };
}
/** @internal */
export async function sendOnce(client, to, key, content, options) {
  return { postId: await client.request("sendOnce", [...postOf(to, content, options), keyOf(key)], options.signal) };
}
/** @internal */
export async function findSent(client, to, key) {
  return client.request("findSent", [addressOf(to), keyOf(key)]);
}
function postOf(to, content, { signal }) {
  signal?.throwIfAborted();
  const parts = typeof content === "string" ? [{ type: "text", text: content }] : content;
  // Generate the id here, so that a request repeated to a new owner tab is still the same post.
  return [addressOf(to), encodeContent(parts), `pst_${toBase64url(crypto.getRandomValues(new Uint8Array(32)))}`];
}
function addressOf(to) {
  if (typeof to !== "string") throw new SendError("invalid-address", "an address is a string");
  return to;
}
/** The wasm module checks the length. It would get every lone surrogate as U+FFFD, so two different keys would become one. */
function keyOf(key) {
  if (typeof key === "string" && !LONE_SURROGATE.test(key)) return key;
  throw new SendError("invalid-key", "a key is a string of well-formed Unicode");
}
