// A member of a direct conversation withholds its signature from the victim's last post, and then creates an export
// that includes the victim's confirmation.
//
// A real endpoint signs every valid post, so this module reads the attacker's key from its store and writes the
// export's last lines itself, as described in docs/evidence.md. The victim is a real endpoint.

/** @import { Agent } from "../agents.mjs" */
/** @import { GroupMessage } from "../messages.js" */
import { createPrivateKey, sign } from "node:crypto";
import { DatabaseSync } from "node:sqlite";
import { cardClaims, registerAgent } from "../agents.mjs";
import { connect } from "../clients.mjs";
import { directKeys, memberFromCard, publishAs } from "../private_topics.mjs";
import { appendTimestamp } from "../timestamps.mjs";
import { until } from "../until.mjs";

const HEAD_REQUEST = 0x10;
const HEAD_RESPONSE = 0x12;
const PKCS8_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");

/** @param {Uint8Array} bytes */
const encode = (bytes) => Buffer.from(bytes).toString("base64url");

/** @param {string} store */
function readPrivateKey(store) {
  const database = new DatabaseSync(store, { readOnly: true });
  const row = database.prepare("SELECT CAST(value AS TEXT) AS json FROM local WHERE json LIKE '{%seed%'").get();
  database.close();
  const { seed } = JSON.parse(String(row?.json));
  const key = Buffer.concat([PKCS8_PREFIX, Buffer.from(seed, "base64url")]);
  return createPrivateKey({ key, format: "der", type: "pkcs8" });
}

/**
 * Builds an export line for a member's signed claim about the head of the conversation. `claim` is the part of the
 * signed bytes that follows the membership hash.
 * @param {string} kind @param {Uint8Array} member @param {Buffer} claim @param {Uint8Array} signature
 */
function headLine(kind, member, claim, signature) {
  return JSON.stringify({
    kind,
    member: `agt_${encode(member)}`,
    recordHash: `rch_${encode(claim.subarray(8, 40))}`,
    records: Number(claim.readBigUInt64BE(0)),
    signature: encode(signature),
    staged: claim[52] === 1,
    time: new Date(Number(claim.readBigUInt64BE(40)) * 1_000).toISOString().replace(".000", ""),
    unfinished: claim.readUInt32BE(48),
  });
}

/**
 * Builds and returns the attacker's export file. `earlier` is a timestamped export made by the attacker `name`, whose
 * endpoint has been closed since then.
 * @param {{ url: string, name: string, store: string, earlier: string, dropsConfirmation?: boolean }} options
 */
export async function attack({ url, name, store, earlier, dropsConfirmation = false }) {
  const lines = earlier.split("\n").filter((line, at) => at === 0 || /^\{"(?!kind":"export_)/.test(line));
  /** @type {Agent["card"][]} */
  const cards = JSON.parse(lines[1]).members;
  const place = cards.findIndex((card) => cardClaims(card).agentName !== name);
  const victim = memberFromCard(cards[place]);
  const privateKey = readPrivateKey(store);
  const own = memberFromCard(cards[1 - place]);
  const carrier = await registerAgent(url, `${name}-carrier`);
  const { topic, seal, open } = directKeys(
    { ...carrier, idBytes: Buffer.from(own.idBytes), card: own.card, privateKey },
    victim,
  );

  const request = Buffer.concat([
    Buffer.of(HEAD_REQUEST),
    own.idBytes,
    Buffer.of(0, 0, 0, 1 << place),
    Buffer.alloc(8),
  ]);
  await publishAs(url, carrier, [{ payload: { case: "groupMessage", value: { data: seal(request) } } }]);
  const answer = await until("the victim's confirmation", async () => {
    const { envelopes } = await connect(url).query.query({ queries: [{ topic }], limit: 100 });
    return envelopes
      .map(({ envelope }) => open(/** @type {GroupMessage} */ (envelope).payload.value.data))
      .find(([kind]) => kind === HEAD_RESPONSE);
  });
  const claim = answer.subarray(17, -64);
  if (!dropsConfirmation) lines.push(headLine("export_confirmation", victim.idBytes, claim, answer.subarray(-64)));

  const ownClaim = Buffer.from(claim).fill(0, 48);
  const membership = Buffer.from(/"membershipHash":"\w{3}_([\w-]+)"/.exec(earlier)?.[1] ?? "", "base64url");
  const signed = Buffer.concat([Buffer.from("conclave/v1/export-ending\0"), membership, ownClaim]);
  lines.push(headLine("export_ending", own.idBytes, ownClaim, sign(null, signed, privateKey)));

  const agentIds = cards.map((card) => cardClaims(card).agentId);
  return appendTimestamp(url, carrier.headers, `${lines.join("\n")}\n`, agentIds);
}
