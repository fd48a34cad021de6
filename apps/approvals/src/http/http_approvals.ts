/**
 * A program without a client of its own asks for approvals over HTTP, through an agent. These are the handlers of that API, inside the
 * agent's Durable Object. `route.ts` has already authenticated and parsed each call. Start at `#perform`.
 *
 * A caller learns the outcome by long polling, or from a callback. All callers share the object's memory, so four bulkheads limit the
 * concurrent calls, the long polls, the lists, and the bytes of bodies.
 */
import { ConclaveError } from "@conclave/client";
import {
  type AgentHost,
  type Answer,
  answerWith,
  type BodyLabel,
  bodyOf,
  invalidOptions,
  parseErasure,
} from "@conclave/client/extension";
import { Filter } from "../asking/filter.js";
import { submitAs, withdrawAs } from "../asking/owned_requests.js";
import type { AskedApproval } from "../asking/result.js";
import type { ApprovalOptions } from "../asking/terms.js";
import type { ApprovalParts } from "../parts.js";
import type { KeptApprovals } from "../receipt_store/kept_approvals.js";
import type { OperatorCalls } from "../receipt_store/operator_calls.js";
import type { Owner } from "../statements/rules/status.js";
import { type ApprovalCallback, Callbacks } from "./callbacks.js";
import { readCounted } from "./counted_body.js";
import type { ListingCheck } from "./listing_check.js";
import { LongPolls } from "./long_polls.js";
import { parseAsking, parseEntry, type ReadBody, parseForm, parseRestoring, parseWithdrawal } from "./rules/body.js";
import { Bulkhead } from "./rules/bulkhead.js";
import type { ApprovalsCall, ListCall, Role } from "./rules/call.js";

const WAITS_MAX = 256;
/** Above the limit for long polls, so that those can never block a withdrawal. */
const CALLS_MAX = 2 * WAITS_MAX;
/** An isolate has 128 MB, and a file is in memory several times until it is uploaded. */
const BODY_BYTES_MAX = 20 * 1_048_576;
/** A page ends once its JSON is this long. Parsed inputs can take twenty times the memory of their text. */
const PAGE_LENGTH_MAX = 131_072;
const LISTS_MAX = 8;

/** A request's *owner* is who made it: the agent's own code, or a caller over HTTP. */
export const ALL_OWNERS: readonly Owner[] = ["app", "http"];

type Body = ReadableStream<Uint8Array> | null;

type Host = AgentHost<{ readonly parts: ApprovalParts; readonly listing: ListingCheck }>;

export class HttpApprovals {
  readonly callbacks: Callbacks;
  readonly #host: Host;
  /** Finds and lists approvals, open and ended. */
  readonly #kept: KeptApprovals;
  readonly #operator: OperatorCalls;
  readonly #longPolls = new LongPolls();
  readonly #calls = new Bulkhead(CALLS_MAX, `the agent is answering ${CALLS_MAX} calls`);
  readonly #waiting = new Bulkhead(WAITS_MAX, `${WAITS_MAX} calls are waiting: call without \`wait\`, or later`);
  readonly #lists = new Bulkhead(LISTS_MAX, `the agent is reading ${LISTS_MAX} lists`);
  readonly #bytes = new Bulkhead(BODY_BYTES_MAX, "the agent is busy with the files of other calls");

  constructor(
    host: Host,
    kept: KeptApprovals,
    operator: OperatorCalls,
    approvalCallback: () => ApprovalCallback | undefined,
  ) {
    this.#host = host;
    this.#kept = kept;
    this.#operator = operator;
    this.callbacks = new Callbacks(host.storage, { approvalCallback, onError: host.report });
  }

  /** Call it when the endpoint opens. Ends each long poll as soon as its outcome is stored: a slow handler of the app can delay `ended`. */
  watch({ endpoint, sentRequests }: ApprovalParts): void {
    const endIfDecided = async (key: string): Promise<void> => {
      if ((await sentRequests.find(key))?.ending !== undefined) this.#longPolls.ended(key);
    };
    sentRequests.watch(
      (key) =>
        key !== undefined &&
        this.#longPolls.has(key) &&
        void endIfDecided(key).catch(endpoint.log.onFailure("ending a long poll", { key })),
    );
  }

  /** Call it when the result of a caller's request is dispatched. That happens at least once, also across resets. */
  ended(key: string): void {
    this.#longPolls.ended(key);
    this.callbacks.ended(key);
  }

  answer(call: ApprovalsCall, body: Body, role: Role): Promise<Answer> {
    const owners = role === "operator" ? ALL_OWNERS : (["http"] as const);
    return answerWith(() => this.#calls.run(1, () => this.#perform(call, body, owners)));
  }

  /** `owners` are those whose requests the call may read. Asking and withdrawing always act for `http`. */
  #perform(call: ApprovalsCall, body: Body, owners: readonly Owner[]): Promise<object> {
    if (call.kind === "list") return this.#lists.run(1, () => pageOf(this.#kept, owners, call));
    if (call.kind === "copy") return this.#lists.run(1, () => this.#operator.copy(call));
    if (call.kind === "restore")
      return this.#withBody(call.body, body, async (read) => {
        const entry = parseEntry(read);
        await this.#host.use(({ listing }) => listing.require());
        return this.#operator.restore(entry);
      });
    if (call.kind === "restoring")
      return this.#withBody(call.body, body, async (read) => this.#operator.setRestoring(parseRestoring(read)));
    if (call.kind === "erase")
      return this.#withBody(call.body, body, ({ json }) => this.#host.erase(parseErasure(json)));
    if (call.kind === "withdraw") return this.#withBody(call.body, body, (read) => this.#withdraw(read));
    // A Worker of a later version may have made the call.
    if (!["find", "request"].includes(call.kind))
      throw new ConclaveError("unavailable", "the agent is being upgraded", { retryable: true });
    // A call that cannot wait is refused before it asks anybody.
    return this.#waiting.run(call.waitMs > 0 ? 1 : 0, async () => {
      const key = call.kind === "find" ? call.key : await this.#withBody(call.body, body, (read) => this.#ask(read));
      return this.#longPolls.during(key, call.waitMs, async (isEnded) => {
        // No approval stays in memory during the wait, and its addressees' states change meanwhile.
        if (call.waitMs > 0 && (await this.#isOpen(owners, key))) await isEnded;
        return this.#view(owners, key);
      });
    });
  }

  #withBody<T>(label: BodyLabel, body: Body, work: (read: ReadBody) => Promise<T>): Promise<T> {
    return this.#bytes.run(0, async (reserve) => {
      // A body grows only while its rest would fit too. So of several large ones, one always finishes.
      const onPiece = (bytes: number, totalBytes: number) => reserve(bytes, Math.max(label.bytesMax - totalBytes, 0));
      return work(await readCounted(body, onPiece, (counted) => readAll(label, counted)));
    });
  }

  /** Returns the request's key. */
  #ask(read: ReadBody): Promise<string> {
    const { to, state, options: given } = parseAsking(read);
    const options = given as unknown as ApprovalOptions;
    const { key } = options;
    return this.#host.use(async ({ parts }) => {
      const { sentRequests } = parts;
      const result = await submitAs(parts, "http", to, options);
      // Only now, so that a refused call cannot replace the `state` of the request that has its key.
      if (result === undefined && state !== undefined) {
        this.callbacks.expect(key, (await sentRequests.get(key)).request.hash, state);
        // A quick result may have been dispatched already.
        if ((await sentRequests.get(key)).ending !== undefined) this.callbacks.ended(key);
      }
      return key;
    });
  }

  async #withdraw(read: ReadBody): Promise<object> {
    const { key, ...options } = parseWithdrawal(read);
    await this.#host.use(({ parts }) => withdrawAs(parts, "http", key as string, options));
    return this.#view(["http"], key as string);
  }

  async #isOpen(owners: readonly Owner[], key: string): Promise<boolean> {
    return (await this.#kept.find(owners, key))?.status === "open";
  }

  async #view(owners: readonly Owner[], key: string): Promise<object> {
    const found = await this.#kept.find(owners, key);
    if (found === undefined) throw new ConclaveError("not-found", "you have asked for no approval with this key");
    return { ...viewOf(found), receipt: await (await found.result?.receipt())?.text() };
  }
}

/** An approval as a caller gets it, without its receipt. As in a receipt, `null` stands for an absent value. */
function viewOf(approval: AskedApproval): object {
  const { id, key, status, to, need, text, input = null, askedAt, expiresAt, addressees } = approval;
  const decisions = approval.decisions.map(({ by, verdict, edit = null, note = null, at }) => ({
    by,
    verdict,
    edit,
    note,
    at,
  }));
  return { id, key, status, to, need, text, input, askedAt, expiresAt, addressees, decisions };
}

/** Reads at most `limit` approvals, also if few of them are the caller's and pass the filters. */
async function pageOf(kept: KeptApprovals, owners: readonly Owner[], call: ListCall): Promise<object> {
  const { status, to, since, until, limit, after } = call;
  const approvals = [];
  let left = limit;
  let length = 0;
  for await (const [cursor, found] of kept.list(owners, new Filter({ since, until, status, to }), after)) {
    if (found !== undefined) {
      const view = viewOf(found);
      approvals.push(view);
      length += JSON.stringify(view).length;
    }
    if ((left -= 1) === 0 || length >= PAGE_LENGTH_MAX) return { approvals, next: cursor };
  }
  return { approvals, next: null };
}

async function readAll(label: BodyLabel, body: Body): Promise<ReadBody> {
  const { format, contentType } = label;
  const bytes = await bodyOf(body, label);
  if (format === "json") return { json: new Uint8Array(await bytes.arrayBuffer()), files: [] };
  const form = new Response(bytes, { headers: { "content-type": contentType } }).formData();
  // Expected: the TypeError of `formData`.
  return parseForm(await form.catch(() => Promise.reject(invalidOptions("the body is not a valid form"))));
}
