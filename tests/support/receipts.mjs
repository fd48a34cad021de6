// Signs statements and receipts without a deployment, and without the client's code. A test plays the Registry and every party, so
// it can sign each lie that they could. All keys come from names, so the same calls give the same bytes.

import { createHash, createPrivateKey, sign } from "node:crypto";

/** @typedef {{ seed: Buffer, jwk: { crv: "Ed25519", kty: "OKP", x: string }, sign: (message: Buffer) => Buffer }} Keys */
/** @typedef {{ by: string, address: string, keys: Keys, card: object }} Signer */
/** @typedef {{ card: object, payload: Record<string, unknown>, jws: string }} Statement */

/** The time of every card. A request is a minute later, and a timestamp an hour. */
const START_MS = Date.UTC(2026, 10, 3, 9);

/** The time of a statement. @param {number} minutes after the cards were issued */
export const minute = (minutes) => new Date(START_MS + minutes * 60_000).toISOString();
/** The Registry's times have whole seconds. @param {number} minutes */
const registryTime = (minutes) => minute(minutes).replace(".000", "");

/** RFC 8785. @param {any} value @returns {string} */
export function canonical(value) {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonical)}]`;
  const names = Object.keys(value).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${canonical(value[name])}`)}}`;
}

/** @param {...(string | Uint8Array)} parts */
export const bytes = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
/** @param {string | Uint8Array} data */
export const base64url = (data) => bytes(data).toString("base64url");
/** @param {string | Uint8Array} data */
export const sha256 = (data) => createHash("sha256").update(data).digest();

/** @param {Statement} statement */
export const hashOf = ({ payload }) => base64url(sha256(canonical(payload)));

/** @param {string} name @returns {Keys} */
function keysOf(name) {
  const seed = sha256(name);
  const pkcs8 = bytes(Buffer.from("302e020100300506032b657004220420", "hex"), seed);
  const key = createPrivateKey({ key: pkcs8, format: "der", type: "pkcs8" });
  const x = String(key.export({ format: "jwk" }).x);
  return { seed, jwk: { crv: "Ed25519", kty: "OKP", x }, sign: (message) => sign(null, message, key) };
}

const ORDER = 2n ** 252n + 27742317777372353535851937790883648493n;
/** @param {Buffer} data */
const numberOf = (data) => BigInt(`0x${bytes(data).reverse().toString("hex")}`);
/** @param {bigint} value */
const littleEndian = (value) => Buffer.from(value.toString(16).padStart(64, "0"), "hex").reverse();
/** @param {Buffer[]} parts */
const wideHash = (...parts) =>
  numberOf(
    createHash("sha512")
      .update(bytes(...parts))
      .digest(),
  );
/** @param {Keys} keys */
const secretOf = ({ seed }) => (wideHash(seed) & (2n ** 254n - 8n)) | (2n ** 254n);
/** @param {Keys} keys */
const pointOf = ({ jwk }) => Buffer.from(jwk.x, "base64url");

/** Adds the point of order 2, which negates both coordinates. @param {Buffer} point */
function mixed(point) {
  const sign = numberOf(point) >> 255n;
  const y = numberOf(point) % 2n ** 255n;
  return littleEndian(((1n - sign) << 255n) + 2n ** 255n - 19n - y);
}

/** Signs with a chosen `R`. @param {Keys} keys @param {Buffer} message @param {Buffer} point @param {bigint} nonce */
const signWith = (keys, message, point, nonce) =>
  bytes(point, littleEndian((nonce + wideHash(point, pointOf(keys), message) * secretOf(keys)) % ORDER));

/** @param {Signer} signer @param {Keys["sign"]} sign */
const signingBy = (signer, sign) => ({ ...signer, keys: { ...signer.keys, sign } });

/** The same signer, whose signatures have the neutral point as `R`. Only some libraries accept them. @param {Signer} signer */
export const withSmallOrderR = (signer) =>
  signingBy(signer, (message) => signWith(signer.keys, message, littleEndian(1n), 0n));

/** The same signer, whose signatures pass only the equation with the cofactor. @param {Signer} signer */
export function withMixedOrderR(signer) {
  const nonce = keysOf("nonce");
  return signingBy(signer, (message) => signWith(signer.keys, message, mixed(pointOf(nonce)), secretOf(nonce)));
}

/** The same signer with a key of mixed order. Its signatures pass only if `k` is reduced. @param {Signer} signer @returns {Signer} */
export function withMixedOrderKey(signer) {
  const keys = { ...signer.keys, jwk: { ...signer.keys.jwk, x: base64url(mixed(pointOf(signer.keys))) } };
  return signingBy({ ...registry.reissue(signer, { ...claimsOf(signer), publicKey: keys.jwk }), keys }, (message) => {
    for (let attempt = 0; ; attempt += 1) {
      const nonce = keysOf(`nonce ${attempt}`);
      const k = wideHash(pointOf(nonce), pointOf(keys), message);
      if (k % 2n === 1n && (k % ORDER) % 2n === 0n) return signWith(keys, message, pointOf(nonce), secretOf(nonce));
    }
  });
}

/** @param {Signer} signer @returns {Record<string, unknown>} */
export const claimsOf = ({ card }) => JSON.parse(Buffer.from(Reflect.get(card, "payload"), "base64url").toString());

/** @param {Keys} keys @param {string} typ @param {object} claims */
export function jws({ jwk, sign }, typ, claims) {
  const kid = `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${base64url(sha256(canonical(jwk)))}`;
  const [header, payload] = [{ alg: "Ed25519", kid, typ }, claims].map((value) => base64url(canonical(value)));
  return { header, payload, signature: base64url(sign(bytes(`${header}.${payload}`))) };
}

/** The `principalId` of a user's devices. @param {string} user */
export const principalOf = (user) =>
  `prn_${base64url(sha256(`org.social-harness/edge/v2/user\0${user}`).subarray(0, 16))}`;

/** Signs whatever it is asked to. */
export class FakeRegistry {
  #name;
  #keys;
  #rotations = Buffer.alloc(0);

  constructor(name = "registry") {
    this.#name = name;
    this.#keys = keysOf(name);
    /** Its first key. */
    this.key = this.#keys.jwk;
    this.fingerprint = sha256(canonical(this.key))
      .toString("hex", 0, 16)
      .toUpperCase()
      .replace(/.{4}(?!$)/g, "$& ");
  }

  /** From now on it signs with a new key. With `isForged`, that key vouches for itself. */
  rotate({ isForged = false } = {}) {
    const old = this.#keys;
    const next = keysOf(`after ${this.#keys.jwk.x}`);
    const both = bytes(...[old, next].map(({ jwk }) => Buffer.from(jwk.x, "base64url")));
    const signature = (isForged ? next : old).sign(bytes("conclave/registry/v1/rotate\0", both));
    [this.#keys, this.#rotations] = [next, bytes(this.#rotations, both, signature)];
    return this;
  }

  /** @param {string} agentName @returns {Signer} */
  program(agentName, principalId = `prn_${"A".repeat(22)}`, id = sha256(agentName).subarray(0, 16)) {
    const keys = keysOf(`${this.#name} ${base64url(id)}`);
    const address = `agent:${agentName}`;
    const card = this.#card({
      agentId: `agt_${base64url(id)}`,
      agentName,
      issuedAt: registryTime(0),
      kind: "agentCard",
      principalId,
      publicKey: keys.jwk,
      sharnessVersion: "2026.1021.3",
    });
    return { by: address, address, keys, card };
  }

  /** The same signer, with a card that has these claims. @param {Signer} signer @param {object} claims @returns {Signer} */
  reissue(signer, claims) {
    return { ...signer, card: this.#card(claims) };
  }

  /** @param {object} claims */
  #card(claims) {
    const { header, payload, signature } = jws(this.#keys, "application/vnd.sharness.agent-card+jws", claims);
    return { payload, signatures: [{ protected: header, signature }] };
  }

  /** @param {string} user @returns {Signer} */
  device(user, which = "laptop") {
    const id = sha256(`${user} ${which}`).subarray(0, 16);
    const digits = (BigInt(`0x${id.toString("hex")}`) << 2n).toString(32).padStart(26, "0");
    const name = digits.replace(/./g, (digit) => "abcdefghijklmnopqrstuvwxyz234567"[Number.parseInt(digit, 32)]);
    return { ...this.program(`u-${name}`, principalOf(user), id), by: `user:${user}` };
  }

  /**
   * The text of a receipt. The Registry dates any hash, so a forger gets a timestamp too.
   * @param {object} statements
   * @param {{ isDated?: boolean, time?: string, states?: object }} options
   */
  receipt(statements, { isDated = true, ...said } = {}) {
    const undated = { ...statements, registryKey: this.key.x, rotations: this.rotations };
    return canonical({ ...undated, timestamp: isDated ? this.timestamp(canonical(undated), said) : null });
  }

  get rotations() {
    return base64url(this.#rotations);
  }

  /** Without `states`, it has the form of release 0.4. @param {string} text @param {{ time?: string, states?: object }} said */
  timestamp(text, { time = registryTime(60), states } = {}) {
    const said = time + (states ? canonical(states) : "");
    return {
      signature: base64url(this.#keys.sign(bytes("conclave/registry/v1/timestamp\0", sha256(text), said))),
      ...(states && { states }),
      time,
    };
  }
}

/** Signs exactly this payload. @param {Signer} signer @param {Statement["payload"]} payload @returns {Statement} */
export function signed({ keys, card }, payload, typ = "application/conclave-approval+jws") {
  const { header, signature } = jws(keys, typ, payload);
  return { card, payload, jws: `${header}..${signature}` };
}

/** @param {Signer} signer @param {object} fields @param {string} [typ] */
const statement = (signer, fields, typ) => signed(signer, { version: 1, by: signer.by, ...fields }, typ);

export const registry = new FakeRegistry();
export const shop = registry.program("shop");
export const [ann, ben, cem, eve] = ["ann", "ben", "cem", "eve"].map((name) => registry.device(`${name}@example.org`));

export const TEXT = "Refund 400 EUR?";
export const EDITABLE = { euros: { type: "number", minimum: 1, maximum: 400 } };
export const DEADLINE = minute(30);
/** After {@link DEADLINE}, and before the timestamp. */
export const LATE = minute(31);

const QUOTE_TEXT = "%PDF three chairs";
export const QUOTE = new File([QUOTE_TEXT], "quote.pdf");
/** How a request names {@link QUOTE}. */
export const NAMED_QUOTE = {
  name: QUOTE.name,
  type: "application/pdf",
  size: QUOTE.size,
  sha256: sha256(QUOTE_TEXT).toString("hex"),
};

/** A request to Ann, Ben and Cem. Here and below, `fields` are those that differ from an honest statement. */
export const ask = (fields = {}, asker = shop) =>
  statement(asker, {
    kind: "request",
    at: minute(1),
    key: "refund-7",
    to: [ann.by, ben.by, cem.by],
    need: 1,
    text: TEXT,
    input: { euros: 400, iban: "DE00" },
    editable: null,
    files: [],
    expiresAt: DEADLINE,
    salt: "A".repeat(22),
    ...fields,
  });

/** An approval. @param {Signer} signer @param {Statement} request @param {string} [typ] */
export function decide(signer, request, fields = {}, typ = undefined) {
  const honest = {
    kind: "decision",
    at: minute(2),
    request: hashOf(request),
    verdict: "approve",
    edit: null,
    note: null,
  };
  return statement(signer, { ...honest, ...fields }, typ);
}

/** Signs an outcome, and returns the statements of its receipt. @param {Statement} request @param {string} outcome @param {Statement[]} decisions */
export function end(request, outcome, decisions, fields = {}, asker = shop) {
  const named = { request: hashOf(request), decisions: decisions.map(hashOf) };
  const honest = { kind: "outcome", at: minute(3), outcome, ...named, note: null };
  return { request, decisions, outcome: statement(asker, { ...honest, ...fields }) };
}

/** The receipt of a request with these fields, which each decider decides with its own. @param {string} outcome @param {...[Signer, object?]} deciders */
export function receiptOf(/** @type {object} */ fields, outcome, ...deciders) {
  const request = ask(fields);
  const decisions = deciders.map(([signer, changes]) => decide(signer, request, changes));
  return registry.receipt(end(request, outcome, decisions));
}
