/**
 * A device must list and decide requests offline, and the agent that asks can replace its post until both sides have confirmed
 * (*certified*) it. So this repository verifies each request and outcome, and stores its own copy.
 *
 * It also signs the device's decisions, and sends them through a transactional outbox: `decide` stores a decision before its post,
 * and `postAll` sends those that a crash has left without one.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import type { Verdict } from "@conclave/client/app";
import {
  abortable,
  canonicalJson,
  CoalescingTask,
  type DecisionPayload,
  END_OF_TIME,
  type ExtendedEndpoint,
  isEqual,
  isObject,
  isoTime,
  KeyedQueue,
  parseStatement,
  partyOf,
  type PostWriter,
} from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";
import { type Checked, claimsOf, hashOf } from "../statements/rules/check.js";
import { verifyWithFiles } from "../statements/rules/entry.js";
import { approvalContent } from "../statements/rules/format.js";
import { decisionBytesMax, decisionProblem, editProblem } from "../statements/rules/outcome.js";
import { parseReceipt, RECEIPT_BYTES_MAX } from "../statements/rules/receipt.js";
import { deadlineOf } from "../statements/rules/times.js";
import { idsOfPost, type ReadPost } from "../statements/statement_reader.js";
import {
  checkAuthored,
  checkStatement,
  entryTrustOf,
  receiptFile,
  signStatement,
  undatedReceipt,
  withDate,
} from "../statements/statements.js";
import { scan, Table, timeIn } from "../tables/table.js";
import type { FormerAskers } from "./former_askers.js";
import { PostStack } from "./post_stack.js";
import {
  type Circumstances,
  datedReceiptOf,
  type DeliveredRequest,
  indexesOfReceived,
  newReceived,
  type Received,
  RECEIVED_INDEX,
  statementsOf,
  statusOf,
  withEarliestDate,
  withOutcome,
  withOwnDecision,
  withOwnPost,
  withReceipt,
  withRequest,
} from "./rules/received.js";

/** How long `untilSent` waits, and how often it looks. */
const SENDING_LIMIT = {
  ms: 10_000,
  late: () => new ConclaveError("delivery-pending", "a decision has not left this device yet", { retryable: true }),
};
const SENDING_POLL_MS = 50;

/** What a person has chosen. */
export interface Choice {
  readonly verdict: Verdict;
  /** Only the keys whose values differ from the request's. */
  readonly edit: Edit | null;
  readonly note: string | null;
}

/** A record's primary key. It includes the asker, so that a stranger who learns an id cannot write to another asker's record. */
export const nameOf = ({ asker, id }: Pick<Received, "asker" | "id">): string => `${asker}/${id}`;

export class ReceivedRequests {
  readonly table: Table<Received>;
  /** The posts that wait to be stored. A click does not wait behind them. */
  readonly untaken: PostStack;
  readonly #endpoint: ExtendedEndpoint;
  readonly #writer: PostWriter;
  readonly #formerAskers: FormerAskers;
  /** The decisions that are being signed and stored, by {@link nameOf}. */
  readonly #deciding = new KeyedQueue<string>();
  readonly #posting = new CoalescingTask(() => this.#postAll());

  constructor(endpoint: ExtendedEndpoint, writer: PostWriter, formerAskers: FormerAskers) {
    this.#endpoint = endpoint;
    this.#writer = writer;
    this.#formerAskers = formerAskers;
    this.untaken = new PostStack(endpoint);
    this.table = new Table<Received>(endpoint.values, {
      prefix: "approvals/got/",
      indexesOf: indexesOfReceived,
      targetOf: nameOf,
    });
  }

  /** Stores a request or an outcome, if the post's author has signed it and has not been replaced by a successor. */
  take(post: ReadPost): Promise<void> {
    const isRequest = post.reading.approval?.statement.payload.kind === "request";
    return this.untaken.push(post.author, async () => {
      if ((await this.#formerAskers.get()).includes(post.author))
        return this.#endpoint.log.debug("post ignored", { ...idsOfPost(post), reason: "its asker has a successor" });
      return isRequest ? this.#takeRequest(post) : this.#takeOutcome(post);
    });
  }

  /**
   * Verifies and stores an entry of the history route. Returns the hash of its outcome.
   *
   * @throws `invalid-file` unless it is a valid receipt of one of the `askers` for this device's user, with its files.
   */
  async takeEntry(entry: unknown, askers: readonly AgentAddress[]): Promise<string> {
    // Each start reads the newest entries again. Verifying one costs much more than this lookup.
    const known = await this.#storedOutcomeOf(entry, askers);
    if (known !== undefined) return known;
    const verified = await verifyWithFiles(entry, await entryTrustOf(this.#endpoint, askers));
    const { agent, hash, statement } = verified.request;
    if (!statement.payload.to.includes(partyOf(this.#endpoint)))
      throw new ConclaveError("invalid-file", "the entry is refused, because it is for somebody else");
    await this.#change(agent, hash, (received) => withReceipt(received, verified));
    return verified.outcome.hash;
  }

  /** The hash of an entry's outcome, if the store has exactly its receipt. */
  async #storedOutcomeOf(entry: unknown, askers: readonly AgentAddress[]): Promise<string | undefined> {
    const text = isObject(entry) && entry["receipt"];
    const receipt = typeof text === "string" && text.length <= RECEIPT_BYTES_MAX && parseReceipt(text);
    if (typeof receipt !== "object" || "malformed" in receipt) return undefined;
    const asker = askers.find((one) => one === claimsOf(receipt.request.card)?.agent);
    const stored = asker && (await this.table.find(nameOf({ asker, id: await hashOf(receipt.request.payload) })));
    return stored && isEqual(datedReceiptOf(stored), receipt) ? stored.endings[0]?.outcome.hash : undefined;
  }

  /** Returns the receipt, or `undefined` without an outcome. One without a date gets today's, and keeps it. */
  async receiptOf(received: DeliveredRequest): Promise<Blob | undefined> {
    const dated = datedReceiptOf(received);
    const statements = statementsOf(received);
    if (dated !== undefined) return receiptFile(canonicalJson(dated));
    if (statements === undefined) return undefined;
    const receipt = await withDate(this.#endpoint, await undatedReceipt(this.#endpoint, statements));
    await this.#change(received.asker, received.id, (stored) => withEarliestDate(stored, receipt)).catch(
      this.#endpoint.log.onFailure("storing a receipt's date", { approval: received.id }),
    );
    return receiptFile(canonicalJson(receipt));
  }

  /**
   * Signs and stores this device's one decision, and then its post. Safe to repeat.
   *
   * @throws `content-invalid`, `idempotency-conflict` or `device-retired`.
   */
  decide(shown: DeliveredRequest, choice: Choice): Promise<void> {
    return this.#writer.track(this.#deciding.run(nameOf(shown), () => this.#decide(shown, choice)));
  }

  async #decide(shown: DeliveredRequest, choice: Choice): Promise<void> {
    const endpoint = this.#endpoint;
    const name = nameOf(shown);
    const { request } = shown.delivered;
    if (endpoint.state.connection.isRetired) throw new ConclaveError("device-retired", "this device is retired");
    const problem = choice.edit && editProblem(request.statement.payload, choice.edit);
    if (problem) throw new ConclaveError("content-invalid", problem);
    const at = await endpoint.checkedNow();
    const fields = { kind: "decision", at: isoTime(at), request: request.hash, ...choice } as const;
    const decision = at > deadlineOf(request) ? undefined : await signStatement(endpoint, fields);
    if (decision && decisionProblem(request, decision) !== undefined) {
      const most = decisionBytesMax(request.statement.payload);
      throw new ConclaveError("content-invalid", `the note or the edit is too long: a decision may have ${most} bytes`);
    }
    const stored = await this.table.change(name, (now = shown) => (decision ? withOwnDecision(now, decision) : now));
    if (stored.own === undefined) throw new ConclaveError("idempotency-conflict", "the request has ended");
    const { verdict, edit, note } = stored.own.decision.statement.payload;
    if (!isEqual({ verdict, edit, note }, choice))
      throw new ConclaveError("idempotency-conflict", "this device has already decided the request in another way");
    // The decision is stored. If its post cannot be, it stays `sending`, and `postAll` tries again.
    await this.#post(stored).catch(endpoint.log.onFailure("posting a decision", { approval: request.hash }));
  }

  /** Posts the decisions that a crash or a failure has left without a post. It works in the background, and logs a failure. */
  postAll(): void {
    this.#writer.track(this.#posting.run()).catch(this.#endpoint.log.onFailure("posting a decision"));
  }

  /**
   * Resolves when the deployment has this device's decisions on all open requests.
   *
   * @throws `delivery-pending`, or the signal's reason.
   */
  untilSent(outer: AbortSignal | undefined): Promise<void> {
    this.postAll();
    return this.#endpoint.clock.withDeadline(SENDING_LIMIT, outer, async (signal) => {
      for await (const name of this.openNames()) {
        await abortable(this.#deciding.drained([name]), signal);
        while (statusOf((await this.table.find(name)) as DeliveredRequest, this.circumstances()) === "sending")
          await this.#endpoint.clock.sleepOrThrow(SENDING_POLL_MS, signal);
      }
    });
  }

  /** Yields the name of each request whose end is still to come. This device may have decided some of them. */
  async *openNames(): AsyncGenerator<string, undefined> {
    const now = await this.#endpoint.checkedNow();
    for await (const entry of scan(this.#endpoint, RECEIVED_INDEX.byEnd)) {
      // The index has the latest end first, so all further requests have ended too.
      if (END_OF_TIME - timeIn(entry) < now) return;
      yield entry.target;
    }
  }

  circumstances(): Circumstances {
    const { connection, posts } = this.#endpoint.state;
    const unsent = new Set(posts.flatMap(({ stage, postId }) => (stage === "recorded" ? [postId] : [])));
    // Estimate: a page shows the status. `untilSent` and `decide` check the time before they act on it.
    return { now: this.#endpoint.now(), isRetired: connection.isRetired === true, unsent };
  }

  async #postAll(): Promise<void> {
    for await (const { target } of scan(this.#endpoint, RECEIVED_INDEX.unposted))
      await this.#post(await this.table.find(target)).catch(this.#endpoint.log.onFailure("posting a decision"));
  }

  async #post(received: Received | undefined): Promise<void> {
    if (received?.own === undefined || received.own.post !== undefined) return;
    const endpoint = this.#endpoint;
    const { asker, id, own, delivered } = received;
    const content = approvalContent([own.decision.statement], [], {
      at: await endpoint.checkedNow(),
      after: delivered?.post ?? null,
    });
    const { postId } = await this.#writer.writeOnce(asker, `decision-${id}`, content);
    endpoint.log.debug("decision posted", { approval: id, conversation: asker, post: postId });
    await this.table.change(nameOf(received), (stored = received) => withOwnPost(stored, postId));
  }

  async #takeRequest(post: ReadPost): Promise<void> {
    const endpoint = this.#endpoint;
    const { author, hash, reading } = post;
    const statement = parseStatement(reading.approval?.statement, "request");
    const ignore = (reason: string) => endpoint.log.debug("request ignored", { ...idsOfPost(post), reason });
    if (statement === undefined) return ignore("it is malformed");
    if (!statement.payload.to.includes(partyOf(endpoint))) return ignore("it is for somebody else");
    // Each start reads some posts again. Verifying one costs much more than this lookup.
    if ((await this.table.find(nameOf({ asker: author, id: await hashOf(statement.payload) })))?.delivered) return;
    const request = await checkAuthored(endpoint, statement, author);
    if (request === undefined) return ignore("the post's author has not signed it");
    await this.#change(author, request.hash, (received) =>
      withRequest(received, { request, files: reading.files, post: hash }),
    );
    endpoint.log.debug("request received", { approval: request.hash, ...idsOfPost(post) });
  }

  async #takeOutcome(post: ReadPost): Promise<void> {
    const { log } = this.#endpoint;
    const { author } = post;
    const { approval } = post.reading;
    const ignore = (reason: string) => log.debug("outcome ignored", { ...idsOfPost(post), reason });
    const statement = parseStatement(approval?.statement, "outcome");
    if (approval === undefined || statement === undefined) return ignore("it is malformed");
    const { request } = statement.payload;
    const stored = await this.table.find(nameOf({ asker: author, id: request }));
    if (stored?.endings.some(({ outcome }) => isEqual(outcome.statement.payload, statement.payload))) return;
    const outcome = await checkAuthored(this.#endpoint, statement, author);
    if (outcome === undefined) return ignore("the post's author has not signed it");
    const decisions: Checked<DecisionPayload>[] = [];
    // One at a time, because each false card costs a lookup.
    for (const one of approval.decisions) {
      const decision = await checkStatement(this.#endpoint, one);
      if (decision === undefined) return ignore("one of its decisions does not verify");
      decisions.push(decision);
    }
    const { endings } = await this.#change(author, request, (received) =>
      withOutcome(received, { outcome, decisions }),
    );
    if (!endings.some((ending) => ending.outcome.hash === outcome.hash))
      return ignore("it does not follow from its decisions, or is a third outcome");
    log.debug("outcome received", { approval: request, ...idsOfPost(post) });
  }

  #change(asker: AgentAddress, id: string, change: (received: Received) => Received): Promise<Received> {
    return this.table.change(nameOf({ asker, id }), (stored = newReceived(asker, id)) => change(stored));
  }
}
