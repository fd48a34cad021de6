/** Parses and verifies a thread's export, in the steps of `docs/thread-format.md`. Start at `ThreadFile.verify`. Does no I/O. */
import { hashOf, isRegistryTime, type IsSigned, standsFor, type Trust } from "../approvals/check.js";
import { isTimestamp } from "../approvals/receipt.js";
import { areRotationsOf, isRotations, keysOf, mergeRotations } from "../approvals/rotations.js";
import { canonicalJson, isJson } from "../content/canonical.js";
import { type Form, has, is32Bytes, matching } from "../content/fields.js";
import { type Confirmation, isThreadName, type ThreadName } from "../content/message.js";
import { readContent } from "../content/read.js";
import { isObject } from "../content/schema.js";
import { type Party, STATEMENT_DEPTH_MAX } from "../content/statement.js";
import type { Member } from "../evidence/certified.js";
import type { Ed25519Jwk, HistoryEntry } from "../types.js";
import { toBase64url } from "../util/base64url.js";
import { digestOf, placeOf, type VerifiedMessage, verifyMessage } from "./message.js";
import { inOrder } from "./order.js";
import type { ThreadFacts } from "./verdict.js";

/** The file is hashed in one piece, so it must fit into memory. This is room for about 70,000 short messages. */
export const THREAD_FILE_BYTES_MAX = 134_217_728;
/** Far more than any valid line. */
const LINE_BYTES_MAX = 262_144;

/** The first step of `docs/thread-format.md` that a file fails. */
export type ThreadProblem =
  | "too-large"
  | "malformed"
  | "newer-format"
  | "other-registry"
  | "rotation"
  | "card"
  | "signature"
  | "signer"
  | "body"
  | "other-thread"
  | "repeated"
  | "order"
  | "record"
  | "stranger"
  | "cut"
  | "timestamp";

/** Ends the reading of a file. It never leaves the package. */
export class ThreadFault extends Error {
  readonly problem: ThreadProblem;
  /** From 1. */
  readonly line: number;

  constructor(problem: ThreadProblem, line: number) {
    super(problem);
    this.problem = problem;
    this.line = line;
  }
}

/** What the check needs from the wasm module, and a call before each message that may throw to end it. */
export interface Verifiers {
  readonly isSigned: IsSigned;
  /** `undefined` unless the two lines are a valid excerpt. */
  excerpt(
    lines: string,
    key: Ed25519Jwk,
  ): Promise<{ readonly members: readonly Member[]; readonly posts: readonly HistoryEntry[] } | undefined>;
  onMessage(messages: number, bytes: number): void;
}

/** The contents of a valid file. */
export interface VerifiedThread extends ThreadFacts, ThreadName {
  readonly signed: readonly VerifiedMessage[];
  /** `registered` is when the Registry issued the card of its device. */
  readonly confirmations: readonly (Confirmation & { readonly from: Party; readonly registered: string })[];
  /** Each record of a message: its position, and the members whose devices certified it. */
  readonly records: readonly { readonly position: number; readonly by: readonly Party[] }[];
}

const HEADER: Form = {
  kind: (kind) => kind === "thread_header",
  registryKey: is32Bytes,
  rotations: isRotations,
  thread: isThreadName,
  timestamped: (flag) => typeof flag === "boolean",
  version: (version) => version === 1,
};
const MESSAGE: Form = { kind: (kind) => kind === "thread_message", message: Array.isArray };
const TIMESTAMP: Form = {
  kind: (kind) => kind === "export_timestamp",
  rotations: isRotations,
  sha256: is32Bytes,
  signature: /* @__PURE__ */ matching(/^[\w-]+$/),
  time: isRegistryTime,
};

/** The line of a message in the file, without its line feed. */
export const messageLine = (message: unknown): string => canonicalJson({ kind: "thread_message", message });

/** Reads one file from its first line to its last. The constructor and `verify` throw a {@link ThreadFault}. */
export class ThreadFile {
  /** The key that the header names. **The caller must compare it with a key that it trusts.** */
  readonly key: Ed25519Jwk & { readonly rotations: string };
  readonly #header: { registryKey: string; rotations: string; thread: ThreadName; timestamped: boolean };
  readonly #bytes: Uint8Array<ArrayBuffer>;
  /** Where the next line begins, and the number of the one before it. */
  #offset = 0;
  #line = 0;

  constructor(bytes: Uint8Array<ArrayBuffer>) {
    this.#bytes = bytes;
    this.#header = this.#parse(this.#next(), HEADER);
    this.key = { crv: "Ed25519", kty: "OKP", x: this.#header.registryKey, rotations: this.#header.rotations };
  }

  async verify(verifiers: Verifiers): Promise<VerifiedThread> {
    const [{ registryKey, rotations, thread, timestamped }, { isSigned }] = [this.#header, verifiers];
    if (!(await areRotationsOf(registryKey, rotations, isSigned))) this.#fail("rotation");
    const signed = await this.#messages({ keys: keysOf(registryKey, rotations), isSigned }, verifiers);
    const { confirmations, records } = await this.#records(signed, verifiers);
    const timestamp = timestamped ? await this.#timestamp(isSigned) : undefined;
    if (this.#offset < this.#bytes.length) this.#fail(this.#next() ? "order" : "malformed");
    const digest = await digestOf(signed.map(({ hash }) => hash));
    return { ...thread, signed, messages: signed.map(placeOf), digest, confirmations, records, timestamp };
  }

  async #messages(trust: Trust, verifiers: Verifiers): Promise<VerifiedMessage[]> {
    const [byHash, thread] = [new Map<string, VerifiedMessage>(), canonicalJson(this.#header.thread)];
    while (this.#nextBegins('{"kind":"thread_message"')) {
      verifiers.onMessage(byHash.size, this.#offset);
      const message = await verifyMessage(this.#parse<{ message: unknown }>(this.#next(), MESSAGE).message, trust);
      if (typeof message === "string") this.#fail(message === "form" ? "malformed" : message);
      if (canonicalJson(message.statement.payload.thread) !== thread) this.#fail("other-thread");
      if (byHash.has(message.hash)) this.#fail("repeated");
      byHash.set(message.hash, message);
    }
    const messages = [...byHash.values()];
    const moved = inOrder(messages, placeOf).findIndex((message, position) => message !== messages[position]);
    if (moved >= 0) throw new ThreadFault("order", moved + 2);
    return messages;
  }

  /** A record has exactly a confirmation of this thread, or one of the file's messages. Anything else would be words that nobody sees. */
  async #records(messages: readonly VerifiedMessage[], verifiers: Verifiers) {
    const [{ thread }, seen] = [this.#header, new Set<string>()];
    const confirmations: VerifiedThread["confirmations"][number][] = [];
    const records: VerifiedThread["records"][number][] = [];
    while (this.#nextBegins('{"conversationId":')) {
      const excerpt = await verifiers.excerpt(`${this.#next()}\n${this.#next()}\n`, this.key);
      const [cards, post] = [excerpt?.members ?? [], excerpt?.posts[0]];
      if (post === undefined || cards.length !== 2) this.#fail("record");
      const by = (await Promise.all(cards.map((card) => memberOf(card, thread)))).filter((one) => one !== undefined);
      const author = cards.findIndex(({ agent }) => agent === post.author);
      const [from, registered] = [by[author], cards[author]?.issuedAt];
      if (by.length < 2 || from === undefined || registered === undefined) this.#fail("stranger");
      const { signal } = readContent(post.content);
      const isConfirmation = signal?.kind === "confirmation" && post.content.length === 1;
      const name = isConfirmation ? from : post.recordHash;
      if (seen.has(name) || seen.add(name).size > thread.members.length) this.#fail("repeated");
      if (isConfirmation && signal.thread === (await hashOf(thread))) {
        confirmations.push({ ...signal, from, registered });
        continue;
      }
      const text = canonicalJson(post.content);
      const position = messages.findLastIndex(({ content }) => canonicalJson(content) === text);
      if (position < 0) this.#fail("other-thread");
      records.push({ position, by });
    }
    return { confirmations, records };
  }

  async #timestamp(isSigned: IsSigned): Promise<number> {
    const [{ x, rotations: known }, dated] = [this.key, this.#bytes.subarray(0, this.#offset)];
    const line = this.#parse<Record<"rotations" | "sha256" | "signature" | "time", string>>(this.#next(), TIMESTAMP);
    const hash = toBase64url(new Uint8Array(await crypto.subtle.digest("SHA-256", dated)));
    if (!(await areRotationsOf(x, line.rotations, isSigned))) this.#fail("rotation");
    const trust = { keys: keysOf(x, mergeRotations(known, line.rotations)), isSigned };
    if (line.sha256 !== hash || !(await isTimestamp(line, hash, trust))) this.#fail("timestamp");
    return Date.parse(line.time);
  }

  #nextBegins(start: string): boolean {
    return [...start].every((letter, at) => this.#bytes[this.#offset + at] === letter.charCodeAt(0));
  }

  #next(): string {
    const [start, end] = [this.#offset, this.#bytes.indexOf(0x0a, this.#offset)];
    [this.#line, this.#offset] = [this.#line + 1, end + 1];
    if (end < 0 || end - start > LINE_BYTES_MAX) this.#fail(end < 0 ? "cut" : "malformed");
    try {
      return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(this.#bytes.subarray(start, end));
    } catch {
      // Expected: the decoder's TypeError.
      this.#fail("malformed");
    }
  }

  /** With any spelling but the canonical one, two readers could see two values, for example where a key occurs twice. */
  #parse<Line>(text: string, form: Form): Line {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch {
      // Expected: a SyntaxError. No form accepts `undefined`.
    }
    if (form === HEADER && isObject(value) && typeof value["version"] === "number" && value["version"] > 1)
      this.#fail("newer-format");
    if (!has(form)(value) || !isJson(value, STATEMENT_DEPTH_MAX + 1) || canonicalJson(value) !== text)
      this.#fail("malformed");
    return value as Line;
  }

  #fail(problem: ThreadProblem): never {
    throw new ThreadFault(problem, this.#line);
  }
}

/** The member that a verified card stands for. */
async function memberOf(card: Member, { members }: ThreadName): Promise<Party | undefined> {
  for (const member of members) if (await standsFor(card, member)) return member;
  return undefined;
}
