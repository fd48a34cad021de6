// The baseline for the Node benchmarks: the cryptography that the conversation specification requires, performed
// directly with node:crypto, without JSON, base64, a store or a socket.

import crypto from "node:crypto";

/** Stand-in bytes for a signed statement, which is either a signature on an action or a vote. */
const STATEMENT = crypto.randomBytes(1_024);
/** The mean size in KiB of the text of a post's signed messages, by number of members. */
const MESSAGE_KIB = { 2: 7.6, 4: 9.5, 10: 15.1 };
const WRAP_IV = Buffer.alloc(8, 0xa6);

const signingKeys = crypto.generateKeyPairSync("ed25519");
const encryptionKeys = crypto.generateKeyPairSync("x25519");

const sha256 = (bytes) => crypto.hash("sha256", bytes, "buffer");
const applyCipher = (cipher, bytes) => Buffer.concat([cipher.update(bytes), cipher.final()]);

function seal(plaintext, recipients) {
  const key = crypto.randomBytes(32);
  const iv = crypto.randomBytes(12);
  const entries = Array.from({ length: recipients }, () => {
    const { privateKey, publicKey } = crypto.generateKeyPairSync("x25519", { publicKeyEncoding: { format: "jwk" } });
    const wrapping = sha256(crypto.diffieHellman({ privateKey, publicKey: encryptionKeys.publicKey }));
    return {
      ephemeral: publicKey,
      wrapped: applyCipher(crypto.createCipheriv("id-aes256-wrap", wrapping, WRAP_IV), key),
    };
  });
  const cipher = crypto.createCipheriv("aes-256-gcm", key, iv);
  return { entries, iv, commitment: sha256(plaintext), body: applyCipher(cipher, plaintext), tag: cipher.getAuthTag() };
}

function open({ entries: [{ ephemeral, wrapped }], iv, body, tag }) {
  const publicKey = crypto.createPublicKey({ key: ephemeral, format: "jwk" });
  const wrapping = sha256(crypto.diffieHellman({ privateKey: encryptionKeys.privateKey, publicKey }));
  const key = applyCipher(crypto.createDecipheriv("id-aes256-wrap", wrapping, WRAP_IV), wrapped);
  return sha256(applyCipher(crypto.createDecipheriv("aes-256-gcm", key, iv).setAuthTag(tag), body));
}

function signAndVerify(bytes, readers) {
  const signature = crypto.sign(null, bytes, signingKeys.privateKey);
  for (let reader = 0; reader < readers; reader += 1) crypto.verify(null, bytes, signingKeys.publicKey, signature);
}

/** Runs `work` `count` times and returns the mean CPU time per run, in milliseconds. */
function meanCpuMs(count, work) {
  const before = process.cpuUsage();
  for (let run = 0; run < count; run += 1) work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000 / count;
}

/**
 * Returns one member's CPU time per post, in milliseconds. A post among `n` members takes `3n + 2` messages and `2n`
 * statements. Each is signed once and verified by every other member. A message is also encrypted to all members and
 * decrypted by every member but its sender.
 */
export function postMs(members, count) {
  const text = crypto.randomBytes(Math.round(MESSAGE_KIB[members] * 1_024));
  // The text contains the plaintext under two layers of base64url, so the plaintext is 9/16 of its size.
  const plaintext = text.subarray(0, Math.round((text.length * 9) / 16));
  const post = () => {
    for (let message = 0; message < 3 * members + 2; message += 1) {
      const sealed = seal(plaintext, members);
      signAndVerify(text, members - 1);
      for (let reader = 1; reader < members; reader += 1) open(sealed);
    }
    for (let statement = 0; statement < 2 * members; statement += 1) signAndVerify(STATEMENT, members - 1);
  };
  return meanCpuMs(count, post) / members;
}

/** Returns the CPU time of one Ed25519 verification, in milliseconds. */
export function verifyMs() {
  const signature = crypto.sign(null, STATEMENT, signingKeys.privateKey);
  return meanCpuMs(2_000, () => crypto.verify(null, STATEMENT, signingKeys.publicKey, signature));
}
