/**
 * A signed request cannot be corrected, so a mistake must be found first. This file validates the arguments of `requestApproval`. `Terms`
 * holds the valid ones, and either signs them as a new request, or compares them with the request that is already stored under the same
 * idempotency key.
 */
import { ConclaveError, describeError, type EditSchema } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import {
  abortable,
  ADDRESSEES_MAX,
  DAY_MS,
  type Directory,
  type ExtendedEndpoint,
  invalidOptions,
  isAgent,
  isEqual,
  isObject,
  isoTime,
  isParty,
  isTime,
  namedFile,
  NEED_MAX,
  optionCheck,
  partyOf,
  tagOf,
  toBase64url,
} from "@conclave/client/extension";
import { compile } from "../statements/rules/edit_schema.js";
import { approvalContent } from "../statements/rules/format.js";
import type { Owner } from "../statements/rules/status.js";
import { signStatement } from "../statements/statements.js";
import { type Asked, belongsTo, causerOf, newAsked } from "./rules/asked.js";
import { conflict, parseKey, requireFits, Subject } from "./subject.js";

const OPEN_MS_DEFAULT = 7 * DAY_MS;
const SALT_BYTES = 16;

/** `Endpoint.now` follows the local clock unless the two differ by seconds. A smaller difference is the time between two readings. */
const SAME_CLOCK_MS = 1_000;

/** What to approve. */
export interface ApprovalOptions {
  /**
   * Names the approval for ever, whoever is asked: 1 to 128 characters. Use your own id of the thing that is approved, such as
   * `refund-4711`. **Never use a model's id of a tool call:** providers repeat those, and a repeated key gets the earlier result.
   */
  readonly key: string;
  /** What the person is asked. */
  readonly text: string;
  /** The JSON data that is approved, such as the arguments of a tool. With the text, it may have about 30 KB. */
  readonly input?: unknown;
  /** Files of up to 25 MiB each. A `File` gives its name. */
  readonly files?: readonly Blob[] | undefined;
  /** How many addressees must approve: 1 to 6. The default is 1. One rejection always ends the request. */
  readonly need?: number | undefined;
  /** The keys of `input` that the approver may change, each with the schema that its new value must fit. Only with a `need` of 1. */
  readonly editable?: { readonly [key: string]: EditSchema } | undefined;
  /**
   * Nothing is approved after this time: a `Date`, or milliseconds since the epoch. The default is in seven days. The first call with
   * a key sets it. It is read on this machine's clock, so `Date.now() + 600_000` means ten minutes even if that clock is wrong.
   */
  readonly expiresAt?: number | Date | undefined;
  /**
   * Whose act has caused the request, such as the customer who wants a refund. It counts against that party's limits, so one customer
   * cannot use up what the others need. By default a single addressee pays, and for a team this agent does. It is not signed or sent.
   */
  readonly causedBy?: Party | undefined;
  /** Stops waiting. A request that is already stored stays open. */
  readonly signal?: AbortSignal | undefined;
}

const checkOptions = /* @__PURE__ */ optionCheck<ApprovalOptions>({
  key: true,
  text: true,
  input: true,
  files: true,
  need: true,
  editable: true,
  expiresAt: true,
  causedBy: true,
  signal: true,
});

/** @throws `invalid-options` */
export function parseTime(name: string, given: unknown): number {
  const time = tagOf(given) === "Date" ? Number(given) : given;
  if (isTime(time)) return time;
  throw invalidOptions(`\`${name}\` is a \`Date\` before the year 10000, or milliseconds since the epoch`);
}

/** @throws `invalid-address` */
export function parseParty(name: string, given: unknown): Party {
  if (isParty(given)) return given;
  throw new ConclaveError("invalid-address", `\`${name}\` is \`user:ID\` or \`agent:NAME\`; an id has 1 to 256 bytes`);
}

function parseAddressees(given: unknown, self: Party): Party[] {
  const to: unknown[] = Array.isArray(given) ? [...new Set(given)] : [given];
  if (to.length >= 1 && to.length <= ADDRESSEES_MAX && to.every(isParty) && !to.includes(self)) return to.sort();
  throw new ConclaveError(
    "invalid-address",
    `an approval is asked of 1 to ${ADDRESSEES_MAX} others, each as \`user:ID\` or \`agent:NAME\`; an id has 1 to 256 bytes`,
  );
}

function parseEditable(editable: unknown, input: unknown, need: number): ApprovalOptions["editable"] | null {
  if (editable === undefined) return null;
  if (!isObject(editable))
    throw invalidOptions("`editable` is a plain object with a schema for each key that may change");
  for (const [key, schema] of Object.entries(editable)) {
    if (need > 1) throw invalidOptions("`editable` needs a `need` of 1: several approvers could make different edits");
    if (!isObject(input) || !Object.hasOwn(input, key))
      throw invalidOptions(`\`editable\` has \`${key}\`, and \`input\` has not`);
    try {
      compile(isObject(schema) ? schema : undefined);
    } catch (thrown) {
      throw invalidOptions(`\`editable.${key}\`: ${describeError(thrown)}`);
    }
  }
  return Object.keys(editable).length === 0 ? null : (structuredClone(editable) as ApprovalOptions["editable"]);
}

/** @throws `idempotency-conflict` if the agent's own code and a caller over HTTP use the same key. */
export function requireOwner(asked: Pick<Asked, "owner">, owner: Owner): void {
  if (!belongsTo(asked, owner))
    throw conflict(asked.owner === "http" ? "a request that came over HTTP" : "a request of the agent's own code");
}

export class Terms {
  readonly owner: Owner;
  readonly key: string;
  readonly to: readonly Party[];
  readonly causer: Party | undefined;
  readonly #causedBy: Party | undefined;
  readonly #endpoint: ExtendedEndpoint;
  readonly #need: number;
  readonly #editable: ApprovalOptions["editable"] | null;
  readonly #subject: Subject;
  /** On the local clock. */
  readonly #expiresAt: number;

  /** @throws `invalid-address`, `invalid-options` or `content-invalid`. */
  constructor(endpoint: ExtendedEndpoint, owner: Owner, to: unknown, options: ApprovalOptions) {
    checkOptions(options);
    this.#endpoint = endpoint;
    this.owner = owner;
    this.key = parseKey(options?.key);
    this.to = parseAddressees(to, partyOf(endpoint));
    this.#causedBy = options.causedBy === undefined ? undefined : parseParty("causedBy", options.causedBy);
    this.causer = causerOf(this.to, this.#causedBy);
    const { need = 1, expiresAt = endpoint.clock.now() + OPEN_MS_DEFAULT } = options;
    if (!Number.isInteger(need) || need < 1 || need > Math.min(NEED_MAX, this.to.length))
      throw invalidOptions(
        `\`need\` is a whole number from 1 to ${NEED_MAX}, and at most the number of different addressees`,
      );
    this.#need = need;
    this.#subject = new Subject(options.text, options.input, options.files);
    this.#editable = parseEditable(options.editable, this.#subject.input, need);
    this.#expiresAt = parseTime("expiresAt", expiresAt);
  }

  /** Uploads the files, and signs the request. It stores nothing. */
  async sign(directory: Directory, signal: AbortSignal | undefined): Promise<Asked> {
    const endpoint = this.#endpoint;
    const subject = this.#subject;
    if (this.#expiresAt <= endpoint.clock.now())
      throw invalidOptions(
        `\`expiresAt\` has passed: it is a time, not a duration, and this machine's clock says ${isoTime(endpoint.clock.now())}`,
      );
    for (const agent of this.to.filter(isAgent)) {
      // A user may open the app later. But an agent that nobody knows is a mistake in its name.
      if (!(await endpoint.isRegistered(agent, signal && { signal })))
        throw new ConclaveError("unknown-agent", `the Registry does not know ${agent}`);
      const user = await abortable(directory.userOf(agent), signal);
      if (user !== undefined) throw new ConclaveError("invalid-address", `${agent} is a device: ask ${user}`);
    }
    const files = await subject.attach(endpoint, signal);
    const at = await endpoint.checkedNow();
    const offsetMs = at - endpoint.clock.now();
    const expiresAt = this.#expiresAt + (Math.abs(offsetMs) < SAME_CLOCK_MS ? 0 : offsetMs);
    const request = await signStatement(endpoint, {
      kind: "request",
      // The deadline can pass during an upload. No outcome may then be older than the request.
      at: isoTime(Math.min(at, expiresAt)),
      key: this.key,
      to: this.to,
      need: this.#need,
      text: subject.text,
      input: subject.input,
      editable: this.#editable ?? null,
      files: files.map(namedFile),
      expiresAt: isoTime(expiresAt),
      salt: toBase64url(crypto.getRandomValues(new Uint8Array(SALT_BYTES))),
    });
    requireFits(approvalContent([request.statement], files, { at, after: null }));
    return newAsked({ request, files, owner: this.owner, causedBy: this.#causedBy });
  }

  /** @throws `idempotency-conflict` if a stored request differs in anything but its deadline and its cause. */
  async requireSame(asked: Asked): Promise<void> {
    // First, because the other errors would let a caller guess the terms of a request that it may not read.
    requireOwner(asked, this.owner);
    const { request, files } = asked;
    const { to, need, editable, text, input } = request.statement.payload;
    if (!isEqual(to, this.to)) throw conflict("other addressees");
    if (need !== this.#need) throw conflict("another `need`");
    await this.#subject.requireSame({ text, files, input });
    if (!isEqual(editable, this.#editable)) throw conflict("another `editable`");
  }
}
