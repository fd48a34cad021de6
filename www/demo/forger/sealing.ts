/**
 * Applies the two layers of encryption to a forged post. Both must be valid, or the members would discard the message
 * before they could detect the forgery.
 */
import { aeskw, gcm } from "@noble/ciphers/aes.js";
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { x25519 } from "@noble/curves/ed25519.js";
import { expand } from "@noble/hashes/hkdf.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { randomBytes } from "@noble/hashes/utils.js";

import type { Member } from "../../../web-client/ts/rules/evidence/history_lines.js";
import { fromBase64url } from "../../../web-client/ts/rules/util/base64url.js";
import { deriveSharedSecret, toBase64Url, joinBytes, keyInfo, uint32 } from "./bytes.js";

const KEY_WRAP = "ECDH-ES+A256KW";
const TAG_BYTES = 16;
const BLOCK_BYTES = 256;
/** The tag byte that starts a list of messages (see `binding/message.rs`). */
const MESSAGES = 0x06;
/** The tag byte that starts a message's hint when the message is a proposal. */
const PROPOSAL = 0x01;
/** The tag byte that starts a packed message. */
const PACKED = 0x80;

/** Encrypts `text` for two or more members, in the format defined in `crates/crypto/src/sealed_body`. */
export function sealBody(text: string, members: readonly Member[], senderId: string, messageId: string): string {
  const salted = joinBytes(randomBytes(32), text);
  const key = randomBytes(32);
  const iv = randomBytes(12);
  const header = toBase64Url(
    JSON.stringify({
      alg: KEY_WRAP,
      enc: "A256GCM",
      "org.social-harness/commitment": toBase64Url(sha256(salted)),
      "org.social-harness/message-id": messageId,
      "org.social-harness/sender": senderId,
    }),
  );
  const recipients = members.map((member) => {
    const ephemeral = randomBytes(32);
    // Concat KDF (RFC 7518, section 4.6).
    const wrapping = sha256(
      joinBytes(
        uint32(1),
        deriveSharedSecret(ephemeral, member),
        uint32(KEY_WRAP.length),
        KEY_WRAP,
        uint32(0),
        uint32(0),
        uint32(256),
      ),
    );
    const epk = { crv: "X25519", kty: "OKP", x: toBase64Url(x25519.getPublicKey(ephemeral)) };
    return { encrypted_key: toBase64Url(aeskw(wrapping).encrypt(key)), header: { epk } };
  });
  const sealed = gcm(key, iv, joinBytes(header)).encrypt(salted);
  const [ciphertext, tag] = [sealed.subarray(0, -TAG_BYTES), sealed.subarray(-TAG_BYTES)].map(toBase64Url);
  return JSON.stringify({ ciphertext, iv: toBase64Url(iv), protected: header, recipients, tag });
}

/**
 * Packs nested JSON as `binding/message_packing.rs` does. Writes each layer with its `member` field emptied, followed
 * by the next layer, which is that field's value decoded from base64url.
 */
function pack(layer: Uint8Array, [member, ...inner]: readonly string[]): Uint8Array {
  if (member === undefined) return layer;
  const object = JSON.parse(new TextDecoder().decode(layer));
  const emptied = joinBytes(JSON.stringify({ ...object, [member]: "" }));
  return joinBytes(uint32(emptied.length).subarray(2), emptied, pack(fromBase64url(object[member]), inner));
}

/**
 * Encrypts a proposal of up to 15 KiB as an envelope for the conversation's topic, in the format defined in
 * `crates/conversation/src/binding/framing.rs`.
 */
export function sealEnvelope(
  message: Uint8Array,
  actionHash: Uint8Array,
  secret: Uint8Array,
  conversationId: string,
): Uint8Array {
  const form = joinBytes([PACKED], pack(message, ["payload", "body", "ciphertext"]));
  const content = joinBytes([MESSAGES, PROPOSAL], actionHash, uint32(form.length), form);
  const keys = expand(sha256, secret, keyInfo("conversation-keys", conversationId), 80);
  const groupId = keys.slice(0, 16);
  const cipherKey = keys.slice(16, 48);
  const nonceKey = keys.slice(48);
  // Use epoch 0 so that the forged envelope expires normally.
  const epoch = new Uint8Array(8);
  const mlsPrefix = joinBytes([0, 1, 0, 2, groupId.length], groupId, epoch, [1, 0, 0]);
  const nonce = hmac(sha256, nonceKey, joinBytes(epoch, sha256(content))).slice(0, 12);
  const padded = new Uint8Array(Math.ceil((4 + content.length) / BLOCK_BYTES) * BLOCK_BYTES);
  padded.set(joinBytes(uint32(content.length), content));
  const sealed = joinBytes(nonce, chacha20poly1305(cipherKey, nonce, mlsPrefix).encrypt(padded));
  return joinBytes(mlsPrefix, uint32(0x4000 | sealed.length).subarray(2), sealed);
}
