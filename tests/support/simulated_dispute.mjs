// @ts-nocheck
// Simulates a group of four and its Registry with real signatures, and writes exports by following docs/evidence.md.
// It holds every key, so a retired device keeps signing, as a thief's would. The members and their keys are those of
// the fixture in crates/conversation/tests/export.

import crypto from "node:crypto";
import fs from "node:fs";
import { changeRecord, decode, encode, idToBytes, keyFromSeed, makeSigner } from "./record_signing.mjs";

const read = (name) =>
  fs.readFileSync(new URL(`../../crates/conversation/tests/export/${name}`, import.meta.url), "utf8");
const sha256 = (...parts) => crypto.hash("sha256", Buffer.concat(parts.map((part) => Buffer.from(part))), "buffer");
const sign = (key, ...parts) => encode(crypto.sign(null, Buffer.concat(parts.map((part) => Buffer.from(part))), key));
const bigEndian = (number, bytes) => Buffer.from(number.toString(16).padStart(2 * bytes, "0"), "hex");
const formatTime = (seconds) => new Date(seconds * 1_000).toISOString().replace(".000", "");
const sortKeys = (object) => Object.fromEntries(Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1)));

const [DESCRIPTOR, ...RECORDS] = read("history.jsonl").split("\n");
const [GENESIS, POST] = RECORDS.slice(0, 2).map((line) => JSON.parse(line));
const CARDS = JSON.parse(DESCRIPTOR).members.map(({ payload }) => JSON.parse(decode(payload)));
const KEYS = new Map(CARDS.map((card) => [card.agentId, keyFromSeed(sha256(card.agentName.replace("-", " ")))]));
const REGISTRY = keyFromSeed(sha256("registry 0"));
const SIGNERS = POST.actionCertifiedRecord.actionCertificate.signatures.map((one) => makeSigner(one, KEYS));
const VOTERS = POST.durabilityCertificate.votes.map((one) => makeSigner(one, KEYS));

export const REGISTRY_KEY = JSON.parse(read("registry.json"));
/** The members' indexes. */
export const MEMBERS = [0, 1, 2, 3];
export const nameOf = (member) => CARDS[member].agentName;

export class Dispute {
  /** The true time, in Unix seconds. */
  now = Date.parse("2027-01-01T00:00:00Z") / 1_000;
  /** Each member's `state`, and the time `since` which a device has been retired. */
  states = MEMBERS.map(() => ({ state: "active", since: undefined }));
  /** The certified records. Each has its `signatures` by member, with the time `at` which they were made. */
  records = [];
  #posts = 0;

  /** Writes a post without proposing it. Its `hash` can be cited at once. */
  write(author, context, text = "Hello") {
    const value = sortKeys({ conclave: "context", at: this.now * 1_000, after: null, ...context });
    const content = [
      { text, type: "text" },
      { type: "data", value },
    ];
    const postId = `pst_${encode(sha256(String((this.#posts += 1))))}`;
    const fields = { authorAgentId: CARDS[author].agentId, content, postId };
    const { postIntentHash: hash } = changeRecord(POST.actionCertifiedRecord.recordCore, fields, null);
    return { author, at: value.at, fields, hash };
  }

  /** Returns the record that would append a post to the history, with only its author's signature. */
  propose(post) {
    const template = this.records.length === 0 ? GENESIS : POST;
    const previous = this.records.at(-1)?.recordHash ?? null;
    const changed = changeRecord(template.actionCertifiedRecord.recordCore, post.fields, previous);
    const record = { ...post, ...changed, template, signatures: [] };
    this.sign(record, [post.author]);
    return record;
  }

  sign(record, members) {
    for (const member of members)
      record.signatures[member] ??= { at: this.now, message: SIGNERS[member]({ actionHash: record.actionHash }) };
  }

  /** Appends a proposed record, with the signatures and votes of `members`. */
  certify(record, members = MEMBERS) {
    this.sign(record, members);
    const votes = members.toSorted().map((member) => VOTERS[member]({ recordHash: record.recordHash }));
    this.records.push(Object.assign(record, { votes, certifiedAt: this.now }));
    return record;
  }

  setState(member, state) {
    if (this.states[member].state === "retired") return;
    this.states[member] = { state, since: state === "retired" ? this.now : undefined };
  }

  /** Returns a checkpoint of the signatures that `records` have now, which states only the `listed` members' states. */
  checkpoint(records, listed = MEMBERS) {
    const digests = records.flatMap(({ recordHash, signatures }) =>
      signatures.flatMap(({ message }) => sha256(idToBytes(recordHash), decode(message.signatures[0].signature))),
    );
    const { signature, states, time } = this.#stamp(sha256("conclave/v1/export-checkpoint\0", ...digests), listed);
    return JSON.stringify({
      kind: "export_checkpoint",
      rotations: "",
      signature,
      signed: digests.map(encode),
      states,
      time,
    });
  }

  /** Returns a member's statement that the history ends after `records` posts, which it dates `at`. */
  head(kind, member, records = this.records.length, at = this.now) {
    const { recordHash } = this.records[records - 1];
    const { agentId } = CARDS[member];
    const { membershipHash } = POST.actionCertifiedRecord.recordCore;
    const claim = [bigEndian(records, 8), idToBytes(recordHash), bigEndian(at, 8), Buffer.alloc(5)];
    const signature = sign(KEYS.get(agentId), `conclave/v1/export-${kind}\0`, idToBytes(membershipHash), ...claim);
    const time = formatTime(at);
    return JSON.stringify({
      kind: `export_${kind}`,
      member: agentId,
      recordHash,
      records,
      signature,
      staged: false,
      time,
      unfinished: 0,
    });
  }

  /** Returns the lines of a timestamped export. It is whole if it has `heads`, and otherwise an excerpt at `from`. */
  export({ checkpoints = [], heads, from = 0, version = heads ? 6 : 7 }) {
    const header = { kind: "export_header", registryKey: REGISTRY_KEY.x, rotations: "", timestamped: true, version };
    const history = this.records.slice(from).map(recordLine);
    return this.timestamp([JSON.stringify(header), DESCRIPTOR, ...history, ...checkpoints, ...(heads ?? [])]);
  }

  /** Appends the Registry's timestamp to any lines. */
  timestamp(lines) {
    const hash = sha256(...lines.map((line) => `${line}\n`));
    const stamp = this.#stamp(hash, MEMBERS);
    return [
      ...lines,
      JSON.stringify({ kind: "export_timestamp", rotations: "", sha256: encode(hash), ...stamp, version: 4 }),
    ];
  }

  #stamp(hash, listed) {
    const stateOf = ({ state, since }) => ({ since: since ? formatTime(since) : null, state });
    const states = sortKeys(Object.fromEntries(listed.map((one) => [CARDS[one].agentId, stateOf(this.states[one])])));
    const time = formatTime(this.now + 1);
    return {
      signature: sign(REGISTRY, "conclave/registry/v1/timestamp\0", hash, time, JSON.stringify(states)),
      states,
      time,
    };
  }
}

function recordLine({ template, core, actionHash, recordHash, signatures, votes }) {
  const { actionCertifiedRecord: inner, durabilityCertificate } = template;
  const actionCertificate = {
    ...inner.actionCertificate,
    actionHash,
    signatures: signatures.flatMap(({ message }) => message),
  };
  return JSON.stringify({
    ...template,
    actionCertifiedRecord: { ...inner, actionCertificate, recordCore: core, recordHash },
    durabilityCertificate: { ...durabilityCertificate, recordHash, votes },
  });
}
