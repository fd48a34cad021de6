// Builds inboxes, identity updates and key packages. Third-party libraries sign them: viem for accounts, @noble/curves
// for installations, and Node's crypto module for passkeys and key packages.

/** @import { Case, Fields } from "./messages.js" */
import { createHash, createPrivateKey, generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { bytesToNumberLE, numberToBytesLE } from "@noble/curves/utils.js";
import { ed25519, ed25519ph } from "@noble/curves/ed25519.js";
import { generatePrivateKey, privateKeyToAccount } from "viem/accounts";
import { variableLength } from "./envelopes.mjs";
import { encode } from "./wire.mjs";

/**
 * A key or wallet that signs identity updates.
 * @typedef {object} Signer
 * @property {number} [kind] The identifier kind. Not set for an installation.
 * @property {string} text The signer's identifier as it appears in the signature text.
 * @property {{ add: string[], revoke: string[] }} lines The signature text for adding and for revoking this signer.
 * @property {Fields} member
 * @property {(text: string) => Promise<Fields>} sign
 */
/** @typedef {Signer & { seed: Uint8Array, key: Uint8Array }} Installation */
/**
 * One action of an identity update. `line` is its part of the signature text, and `write` builds the action with the
 * required signatures.
 * @typedef {{ line: string[], write: (by: (signer: Signer) => Promise<Fields>) => Promise<Case> }} Step
 */

export const ETHEREUM = 1;
export const PASSKEY = 2;
export const HANDLE = 3;

/** @param {Uint8Array} bytes */
const hex = (bytes) => Buffer.from(bytes).toString("hex");
/** @param {string} text */
const fromHex = (text) => new Uint8Array(Buffer.from(text, "hex"));
/** @param {string} text */
const utf8 = (text) => new TextEncoder().encode(text);
const CONTEXT = utf8("IDENTITY UPDATE SIGNATURE");

/**
 * Creates a random Ethereum account. `checksummed` is the mixed-case form of its address that users see.
 * @returns {Signer & { checksummed: string }}
 */
export function account() {
  const own = privateKeyToAccount(generatePrivateKey());
  const address = own.address.toLowerCase();
  return {
    kind: ETHEREUM,
    text: address,
    checksummed: own.address,
    lines: { add: ["Link address to inbox", "Address"], revoke: ["Unlink address from inbox", "Address"] },
    member: { kind: { case: "ethereumAddress", value: address } },
    sign: async (text) => ({
      signature: { case: "erc191", value: { bytes: fromHex((await own.signMessage({ message: text })).slice(2)) } },
    }),
  };
}

/**
 * Creates an installation with a random key, which signs both its identity updates and its key packages.
 * @returns {Installation}
 */
export function installation() {
  const seed = new Uint8Array(randomBytes(32));
  const key = ed25519.getPublicKey(seed);
  return {
    seed,
    key,
    text: hex(key),
    lines: {
      add: ["Grant messaging access to app", "ID"],
      revoke: ["Revoke messaging access from app", "ID"],
    },
    member: { kind: { case: "installationPublicKey", value: key } },
    sign: async (text) => ({
      signature: {
        case: "installationKey",
        value: { bytes: ed25519ph.sign(utf8(text), seed, { context: CONTEXT }), publicKey: key },
      },
    }),
  };
}

/**
 * Returns a copy of an installation that signs with a random nonce. Ed25519 is deterministic only for honest signers:
 * the owner of a key can produce any number of valid signatures for the same text (RFC 8032, section 5.1.6).
 * @param {Installation} own @returns {Installation}
 */
export function withRandomNonce(own) {
  const order = ed25519.Point.Fn.ORDER;
  const { scalar } = ed25519.utils.getExtendedPublicKey(own.seed);
  /** @param {...Uint8Array} parts */
  const sha512 = (...parts) => createHash("sha512").update(Buffer.concat(parts)).digest();
  const domain = Buffer.from([...utf8("SigEd25519 no Ed25519 collisions"), 1, CONTEXT.length, ...CONTEXT]);
  return {
    ...own,
    sign: async (text) => {
      const nonce = bytesToNumberLE(randomBytes(64)) % order;
      const point = ed25519.Point.BASE.multiply(nonce).toBytes();
      const challenge = bytesToNumberLE(sha512(domain, point, own.key, sha512(utf8(text))));
      const bytes = new Uint8Array([...point, ...numberToBytesLE((nonce + challenge * scalar) % order, 32)]);
      return { signature: { case: "installationKey", value: { bytes, publicKey: own.key } } };
    },
  };
}

/**
 * Creates a passkey that signs in the same way as a browser's authenticator.
 * @returns {Signer}
 */
export function passkey() {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  const { x = "", y = "" } = publicKey.export({ format: "jwk" });
  const odd = Buffer.from(y, "base64url")[31] & 1;
  const key = new Uint8Array([2 + odd, ...Buffer.from(x, "base64url")]);
  return {
    kind: PASSKEY,
    text: hex(key),
    lines: { add: ["Link passkey to inbox", "Passkey"], revoke: ["Unlink passkey from inbox", "Passkey"] },
    member: { kind: { case: "passkey", value: { key } } },
    sign: async (text) => {
      const challenge = Buffer.from(text).toString("base64url");
      const clientData = utf8(JSON.stringify({ type: "webauthn.get", challenge, origin: "https://example.org" }));
      const authenticatorData = new Uint8Array(randomBytes(37));
      const signed = Buffer.concat([authenticatorData, createHash("sha256").update(clientData).digest()]);
      return {
        signature: {
          case: "passkey",
          value: {
            publicKey: key,
            signature: new Uint8Array(sign("sha256", signed, privateKey)),
            authenticatorData,
            clientDataJson: clientData,
          },
        },
      };
    },
  };
}

/**
 * Creates a fake smart contract wallet that is not deployed on any chain.
 * @returns {Signer}
 */
export function wallet(chainId = 1) {
  const address = `0x${hex(randomBytes(20))}`;
  return {
    ...account(),
    text: address,
    member: { kind: { case: "ethereumAddress", value: address } },
    sign: async () => ({
      signature: {
        case: "erc6492",
        value: {
          accountId: `eip155:${chainId}:${address}`,
          blockNumber: 1n,
          signature: new Uint8Array(randomBytes(65)),
        },
      },
    }),
  };
}

/**
 * Derives the id of the inbox that an account or passkey creates with the given nonce.
 * @param {{ text: string }} owner
 */
export function inboxId(owner, nonce = 0n) {
  return createHash("sha256").update(`${owner.text}${nonce}`).digest("hex");
}

/**
 * Returns the topic for an inbox's identity updates, which is the kind byte 2 followed by the inbox id.
 * @param {string} inbox
 */
export function identityTopic(inbox) {
  return { topic: new Uint8Array([2, ...fromHex(inbox)]) };
}

/**
 * Returns the topic for an installation's key packages, which is the kind byte 3 followed by the key.
 * @param {Uint8Array} key
 */
export function keyPackageTopic(key) {
  return { topic: new Uint8Array([3, ...key]) };
}

// Builders for the steps of an identity update.

/** @param {Signer} owner @returns {Step} */
export const create = (owner, nonce = 0n) => ({
  line: ["Create inbox", "Owner", owner.text],
  write: async (by) => ({
    case: "createInbox",
    value: {
      initialIdentifier: owner.text,
      initialIdentifierKind: owner.kind,
      nonce,
      initialIdentifierSignature: await by(owner),
    },
  }),
});

/** @param {Signer} member @param {Signer} existing @returns {Step} */
export const add = (member, existing) => ({
  line: [...member.lines.add, member.text],
  write: async (by) => ({
    case: "add",
    value: {
      newMemberIdentifier: member.member,
      existingMemberSignature: await by(existing),
      newMemberSignature: await by(member),
    },
  }),
});

/** @param {Signer} member @param {Signer} recovery @returns {Step} */
export const revoke = (member, recovery) => ({
  line: [...member.lines.revoke, member.text],
  write: async (by) => ({
    case: "revoke",
    value: { memberToRevoke: member.member, recoveryIdentifierSignature: await by(recovery) },
  }),
});

/** @param {Signer} next @param {Signer} recovery @returns {Step} */
export const changeRecovery = (next, recovery) => ({
  line: ["Change inbox recovery address", "Address", next.text],
  write: async (by) => ({
    case: "changeRecoveryAddress",
    value: {
      newRecoveryIdentifier: next.text,
      newRecoveryIdentifierKind: next.kind,
      existingRecoveryIdentifierSignature: await by(recovery),
    },
  }),
});

/** @param {string} handle @param {Signer} member @returns {Step} */
export const claim = (handle, member) => ({
  line: ["Claim handle", "Handle", handle],
  write: async (by) => ({
    case: "claimHandle",
    value: { handle, signature: await by(member) },
  }),
});

let lastMillisecond = 0;

/**
 * Builds the envelope of an identity update. Timestamps advance by at least one second per call, so no two updates in a
 * process have the same signature text.
 * @param {string} inbox @param {Step[]} steps
 */
export async function identityUpdate(inbox, steps) {
  lastMillisecond = Math.max(lastMillisecond + 1000, Date.now());
  const seconds = Math.floor(lastMillisecond / 1000);
  const time = new Date(seconds * 1000).toISOString().replace(".000Z", "Z");
  const lines = steps.map(({ line: [first, label, text] }) => `- ${first}\n  (${label}: ${text})`);
  const text =
    `XMTP : Authenticate to inbox\n\nInbox ID: ${inbox}\nCurrent time: ${time}\n\n${lines.join("\n")}\n\n` +
    "For more info: https://xmtp.org/signatures";
  const made = new Map();
  /** @param {Signer} signer */
  const by = (signer) => {
    if (!made.has(signer)) made.set(signer, signer.sign(text));
    return made.get(signer);
  };
  const actions = [];
  for (const step of steps) actions.push({ kind: await step.write(by) });
  const value = { actions, clientTimestampNs: BigInt(seconds) * 1_000_000_000n, inboxId: inbox };
  return { payload: { case: "identityUpdate", value } };
}

/** @param {number} number */
const u16 = (number) => [number >> 8, number & 0xff];
/** @param {number} number */
const u64 = (number) => [...new Uint8Array(new BigUint64Array([BigInt(number)]).buffer)].reverse();
/** @param {number[]} list */
const u16Vector = (list) => variableLength(list.flatMap(u16));

/**
 * Builds an envelope with an installation's serialized key package (RFC 9420, section 10). The package is valid from
 * `notBefore` (inclusive) to `notAfter` (exclusive), both in seconds since the Unix epoch.
 * @param {Installation} installation @param {string} inbox
 * @param {{ notBefore?: number, notAfter?: number, damage?: boolean }} [options]
 */
export function keyPackage(installation, inbox, { notBefore, notAfter, damage = false } = {}) {
  const now = Math.floor(Date.now() / 1000);
  const privateKey = createPrivateKey({
    key: Buffer.concat([Buffer.from("302e020100300506032b657004220420", "hex"), installation.seed]),
    format: "der",
    type: "pkcs8",
  });
  /** @param {string} label @param {number[]} content */
  const signed = (label, content) => {
    const bytes = new Uint8Array([...variableLength(utf8(`MLS 1.0 ${label}`)), ...variableLength(content)]);
    return variableLength(new Uint8Array(sign(null, bytes, privateKey)));
  };
  const leafContent = [
    ...variableLength(randomBytes(32)), // encryption key
    ...variableLength(installation.key),
    ...u16(1), // basic credential
    ...variableLength(encode("xmtp.identity.MlsCredential", { inboxId: inbox })),
    ...u16Vector([1]), // versions
    ...u16Vector([1]), // cipher suites
    ...u16Vector([0x000a, 0xff00]), // extensions
    ...u16Vector([]), // proposals
    ...u16Vector([1]), // credentials
    1, // leaf node source: key package
    ...u64(notBefore ?? now - 3600),
    ...u64(notAfter ?? now + 3600),
    ...variableLength([]), // leaf node extensions
  ];
  const leaf = [...leafContent, ...signed("LeafNodeTBS", leafContent)];
  const content = [...u16(1), ...u16(1), ...variableLength(randomBytes(32)), ...leaf, ...variableLength([])];
  const bytes = new Uint8Array([...content, ...signed("KeyPackageTBS", content)]);
  if (damage) bytes[bytes.length - 1] ^= 1;
  return { payload: { case: "keyPackage", value: { keyPackageTlsSerialized: bytes } } };
}
