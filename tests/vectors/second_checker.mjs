/**
 * A second checker of receipts, written from docs/receipt-format.md alone. It must share no code with the project: it shows that the page is
 * enough, and that the project's checker does what the page says. Change it only to follow a change of that page.
 */
import { createHash, createPublicKey, verify } from "node:crypto";

class Invalid extends Error {}

function must(holds, step) {
  if (!holds) throw new Invalid(step);
}

// Building blocks

const isText = (value) => typeof value === "string";
const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);
const join = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const sha256 = (bytes) => createHash("sha256").update(bytes).digest();
const b64 = (bytes) => Buffer.from(bytes).toString("base64url");
const hash = (value) => b64(sha256(jcs(value)));
const jwk = (x) => ({ crv: "Ed25519", kty: "OKP", x });

function jcs(value) {
  if (Array.isArray(value)) return `[${value.map(jcs).join(",")}]`;
  if (isObject(value)) {
    const keys = Object.keys(value).sort();
    return `{${keys.map((key) => `${jcs(key)}:${jcs(value[key])}`).join(",")}}`;
  }
  return JSON.stringify(value);
}

/** Whether `value` has a canonical form, and at most `levels` levels. */
function fits(value, levels) {
  if (isText(value)) return value.isWellFormed();
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object" || value === null) return true;
  return levels > 0 && Object.entries(value).every(([key, inner]) => key.isWellFormed() && fits(inner, levels - 1));
}

/** The value whose `JCS` is `bytes`, or `undefined`. */
function parseCanonical(bytes, levels) {
  let value;
  try {
    value = JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
  return fits(value, levels) && bytes.equals(Buffer.from(jcs(value))) ? value : undefined;
}

/** The bytes whose `B64` is `text`, or `undefined`. */
function unb64(text) {
  const bytes = isText(text) ? Buffer.from(text, "base64url") : undefined;
  return bytes && b64(bytes) === text ? bytes : undefined;
}

function base32(bytes) {
  const bits = [...bytes].map((byte) => byte.toString(2).padStart(8, "0")).join("");
  return bits.replace(/.{1,5}/g, (five) => "abcdefghijklmnopqrstuvwxyz234567"[parseInt(five.padEnd(5, "0"), 2)]);
}

// Signatures

const ORDER = 2n ** 252n + 27742317777372353535851937790883648493n;
const P = 2n ** 255n - 19n;
const Y = 0x05fc536d880238b13933c6d305acdfd5f098eff289f4c345b027b2c28f95e826n;
const littleEndian = (bytes) => BigInt(`0x${Buffer.from(bytes).reverse().toString("hex")}`);

function isStrong(point) {
  const y = littleEndian(point) % 2n ** 255n;
  return y < P && ![0n, 1n, P - 1n, Y, P - Y].includes(y);
}

function hasSigned(key, message, signature) {
  if (signature?.length !== 64 || littleEndian(signature.subarray(32)) >= ORDER) return false;
  if (!isStrong(unb64(key)) || !isStrong(signature.subarray(0, 32))) return false;
  return verify(null, message, createPublicKey({ key: jwk(key), format: "jwk" }), signature);
}

function isJws(typ, key, header, payload, signature) {
  const kid = `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${hash(jwk(key))}`;
  return (
    header === b64(jcs({ alg: "Ed25519", kid, typ })) && hasSigned(key, join(header, ".", payload), unb64(signature))
  );
}

// The file. Each form is a function that says whether a value has it.

const anything = () => true;
const oneOf = (values) => (value) => values.includes(value);
const orNull = (form) => (value) => value === null || form(value);
const matching = (pattern) => (value) => isText(value) && pattern.test(value);
const bytesOf = (length) => (value) => unb64(value)?.length === length;
const whole = (min, max) => (value) => Number.isInteger(value) && value >= min && value <= max;
const listOf = (form, min, max) => (value) =>
  Array.isArray(value) && whole(min, max)(value.length) && value.every(form);
const having = (fields) => (value) =>
  isObject(value) && Object.entries(fields).every(([name, form]) => Object.hasOwn(value, name) && form(value[name]));
const exactly = (fields) => (value) =>
  having(fields)(value) && Object.keys(value).length === Object.keys(fields).length;
const hasKeys = (value) => isObject(value) && Object.keys(value).length > 0;
const keysIn = (some, all) => isObject(all) && Object.keys(some).every((key) => Object.hasOwn(all, key));

const TEXT = matching(/^[\w-]+$/);
const time = (value) =>
  matching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/)(value) && value >= "1970" && new Date(value).toJSON() === value;
const registryTime = (value) => matching(/^.{19}Z$/)(value) && time(`${value.slice(0, -1)}.000Z`);
const party = (value) =>
  matching(/^agent:[a-z0-9-]+$/)(value) ||
  (matching(/^user:/)(value) && whole(1, 256)(Buffer.byteLength(value.slice(5))));
const payloadOf = (kind, fields) =>
  exactly({ kind: oneOf([kind]), version: oneOf([1]), at: time, by: party, ...fields });

const requestFields = payloadOf("request", {
  key: matching(/^[^\u0000-\u001f\u007f-\u009f]{1,128}$/u),
  to: listOf(party, 1, 32),
  need: whole(1, 6),
  text: isText,
  input: anything,
  editable: orNull(hasKeys),
  files: listOf(
    exactly({
      name: matching(/^.{1,255}$/su),
      type: matching(/^[a-z0-9][a-z0-9!#$&^_.+-]{0,126}\/[a-z0-9][a-z0-9!#$&^_.+-]{0,126}$/),
      size: whole(0, 26_214_400),
      sha256: matching(/^[0-9a-f]{64}$/),
    }),
    0,
    Infinity,
  ),
  expiresAt: time,
  salt: bytesOf(16),
});

function requestPayload(value) {
  if (!requestFields(value)) return false;
  const { to, by, need, editable, input } = value;
  if (to.includes(by) || need > to.length || !to.every((name, index) => index === 0 || to[index - 1] < name))
    return false;
  return editable === null || (need === 1 && keysIn(editable, input) && Object.values(editable).every(isObject));
}

const decisionFields = payloadOf("decision", {
  request: bytesOf(32),
  verdict: oneOf(["approve", "reject"]),
  edit: orNull(hasKeys),
  note: orNull(isText),
});
const decisionPayload = (value) => decisionFields(value) && (value.verdict === "approve" || value.edit === null);

const outcomePayload = payloadOf("outcome", {
  request: bytesOf(32),
  outcome: oneOf(["approved", "edited", "rejected", "withdrawn", "expired"]),
  decisions: listOf(bytesOf(32), 0, 6),
  note: orNull(isText),
});

const cardForm = exactly({ payload: TEXT, signatures: listOf(exactly({ protected: TEXT, signature: TEXT }), 1, 1) });
const statementOf = (payload) => (value) =>
  exactly({ card: cardForm, payload, jws: matching(/^[\w-]+\.\.[\w-]+$/) })(value) &&
  Buffer.byteLength(jcs(value)) <= 32_768 &&
  fits(value, 48);

const receiptForm = exactly({
  request: statementOf(requestPayload),
  decisions: listOf(statementOf(decisionPayload), 0, 6),
  outcome: statementOf(outcomePayload),
  registryKey: bytesOf(32),
  rotations: (value) => whole(0, 64)(unb64(value)?.length / 128),
  timestamp: orNull(exactly({ signature: TEXT, time: registryTime })),
});

function readReceipt(file) {
  must(file.length <= 131_072, "malformed");
  const isContent = (byte) => ![0x20, 0x09, 0x0a, 0x0d].includes(byte);
  // A decision is two levels below the top of the file.
  const receipt = parseCanonical(file.subarray(file.findIndex(isContent), file.findLastIndex(isContent) + 1), 50);
  const version = receipt?.request?.payload?.version;
  must(receiptForm(receipt), typeof version === "number" && version > 1 ? "newer-format" : "malformed");
  return receipt;
}

// The card

const claimsForm = having({
  agentId: (value) => matching(/^agt_/)(value) && bytesOf(16)(value.slice(4)),
  agentName: matching(/^(?=.{3,32}$)[a-z0-9]+(-[a-z0-9]+)*$/),
  principalId: isText,
  publicKey: having({ x: bytesOf(32) }),
  issuedAt: registryTime,
});

function standsFor({ agentId, agentName, principalId }, by) {
  if (agentName !== `u-${base32(unb64(agentId.slice(4)))}`) return by === `agent:${agentName}`;
  return (
    by.startsWith("user:") &&
    principalId === `prn_${b64(sha256(join("org.social-harness/edge/v2/user\0", by.slice(5))).subarray(0, 16))}`
  );
}

// The check

function registryKeys({ registryKey, rotations }) {
  const keys = [registryKey];
  for (let rest = unb64(rotations); rest.length > 0; rest = rest.subarray(128)) {
    const old = b64(rest.subarray(0, 32));
    must(
      keys.includes(old) &&
        hasSigned(old, join("conclave/registry/v1/rotate\0", rest.subarray(0, 64)), rest.subarray(64, 128)),
      "rotation",
    );
    keys.push(b64(rest.subarray(32, 64)));
  }
  return keys;
}

function checkStatement({ card, payload, jws }, keys) {
  const claims = parseCanonical(unb64(card.payload) ?? Buffer.alloc(0), 48);
  const [seal] = card.signatures;
  must(
    claimsForm(claims) &&
      keys.some((key) =>
        isJws("application/vnd.sharness.agent-card+jws", key, seal.protected, card.payload, seal.signature),
      ),
    "card",
  );
  const [header, signature] = jws.split("..");
  must(
    isJws("application/conclave-approval+jws", claims.publicKey.x, header, b64(jcs(payload)), signature),
    "signature",
  );
  must(standsFor(claims, payload.by), "signer");
}

function rowHolds(request, decisions, { outcome, at }) {
  if (at > request.expiresAt !== (outcome === "expired")) return false;
  const [first] = decisions;
  switch (outcome) {
    case "approved":
      return (
        decisions.length === request.need &&
        new Set(decisions.map(({ by }) => by)).size === request.need &&
        decisions.every(({ verdict, edit }) => verdict === "approve" && edit === null)
      );
    case "edited":
      return decisions.length === 1 && first.verdict === "approve" && first.edit !== null;
    case "rejected":
      return decisions.length === 1 && first.verdict === "reject";
    default:
      return decisions.length === 0;
  }
}

function check(file, fingerprint) {
  const receipt = readReceipt(file);
  must(
    sha256(jcs(jwk(receipt.registryKey))).toString("hex", 0, 16) === fingerprint.replaceAll(" ", "").toLowerCase(),
    "other-registry",
  );
  const keys = registryKeys(receipt);
  for (const statement of [receipt.request, ...receipt.decisions, receipt.outcome]) checkStatement(statement, keys);

  const request = receipt.request.payload;
  const decisions = receipt.decisions.map(({ payload }) => payload);
  const outcome = receipt.outcome.payload;
  must(outcome.request === hash(request), "other-request");
  must(jcs(receipt.outcome.card) === jcs(receipt.request.card), "other-asker");
  must(jcs(outcome.decisions) === jcs(decisions.map(hash)), "other-decisions");
  for (const decision of decisions) {
    must(decision.request === hash(request), "other-request");
    must(request.to.includes(decision.by), "addressee");
    must(decision.at <= request.expiresAt, "late");
    must(decision.edit === null || keysIn(decision.edit, request.editable), "edit");
  }
  must(rowHolds(request, decisions, outcome), "outcome");

  const { timestamp, ...rest } = receipt;
  if (timestamp !== null) {
    const message = join("conclave/registry/v1/timestamp\0", sha256(jcs(rest)), timestamp.time);
    const isDated = keys.some((key) => hasSigned(key, message, unb64(timestamp.signature)));
    must(isDated, "timestamp");
  }
  return outcome.outcome;
}

/**
 * Checks the bytes or the text of a receipt against the fingerprint of a trusted Registry.
 * Returns `{ verdict }` with the outcome, or `{ verdict: "invalid", problem }` with the name of the first step that fails.
 */
export function secondCheck(file, fingerprint) {
  try {
    return { verdict: check(Buffer.from(file), fingerprint) };
  } catch (error) {
    if (error instanceof Invalid) return { verdict: "invalid", problem: error.message };
    throw error;
  }
}
