/**
 * An approval can stay open for days, and must go on while no call of the app waits for it. This is the background controller of an
 * *asker*, an agent that requests approvals. It decides when to run the `Reconciler`, which takes the steps that an approval still lacks.
 * Start at `#watch`.
 *
 * Such a run, or *pass*, has one of these triggers. Nothing is polled.
 *
 * - The app calls a function of `request.ts`.
 * - A device posts its decision.
 * - A stored time is due: a retry, or the deadline.
 * - The endpoint reconnects after a failed pass, or the app unblocks or accepts an agent.
 *
 * It also tells the outbox of each `hello`, by which a device asks for its user's open requests.
 */
import { type AgentAddress, type Post, readContent } from "@conclave/client";
import {
  abortable,
  closingOf,
  CoalescingTask,
  Deferred,
  type ExtendedEndpoint,
  KeyedQueue,
  linkedController,
  parseStatement,
  type PostReader,
  type PostWriter,
} from "@conclave/client/extension";
import { decisionProblem } from "../statements/rules/outcome.js";
import { idsOfPost, StatementReader } from "../statements/statement_reader.js";
import { checkAuthored } from "../statements/statements.js";
import { DueTimer } from "../tables/due_timer.js";
import { catchUp } from "./catching_up.js";
import { Reconciler, type PassResult, type DecisionSource, STEP_LIMIT } from "./reconciler.js";
import { type Asked, INDEX, type Recipient, withDecision } from "./rules/asked.js";
import { isPostedToAny, type SendingParts } from "./sending.js";
import type { SentRequests } from "./sent_requests.js";

/** The results of `decisionProblem`, for the log. */
const PROBLEM_TEXTS = {
  "other-request": "it names another request",
  addressee: "its signer was not asked",
  late: "it is dated after the deadline",
  edit: "the request does not allow its edit",
  uncarriable: "an outcome's post could not carry it",
};

export interface AskerParts extends SendingParts {
  readonly reader: PostReader;
  readonly writer: PostWriter;
}

export class Asker {
  readonly #parts: AskerParts;
  readonly #onFailure: ((error: unknown) => void) | undefined;
  readonly #endpoint: ExtendedEndpoint;
  readonly #sentRequests: SentRequests;
  readonly #closed = new AbortController();
  readonly #reader: StatementReader;
  readonly #decisions: DecisionSource;
  /** Serializes the passes of each approval, by its key. Different approvals run concurrently. */
  readonly #passes = new KeyedQueue<string>();
  /** Serializes the storing of each device's decisions. A pass waits for it, so that it sees every decision that has arrived. */
  readonly #decisionWrites = new KeyedQueue<AgentAddress>();
  /** Coalesces the waiting hellos of each device, so that a flood of them cannot grow the queue. */
  readonly #hellos = new KeyedQueue<AgentAddress>();
  /** The keys whose last pass has failed. */
  readonly #failed = new Set<string>();
  readonly #retries = new CoalescingTask(async () => {
    await Promise.all([...this.#failed].map((key) => this.#reconcileInBackground(key)));
  });
  readonly #timer: DueTimer;

  /** `onFailure` gets the errors of background passes, and what blocks an approval. The failed work is retried automatically. */
  constructor(parts: AskerParts, onFailure: ((error: unknown) => void) | undefined) {
    const { endpoint, reader, sentRequests } = parts;
    this.#parts = parts;
    this.#onFailure = onFailure;
    this.#endpoint = endpoint;
    this.#sentRequests = sentRequests;
    this.#reader = new StatementReader(endpoint, reader, {
      cursors: "approvals/taken/decisions/",
      readsNewHistories: false,
      includes: () => true,
      wants: ({ signal, approval }) => signal?.kind === "hello" || approval?.statement.payload.kind === "decision",
      take: ({ reading, author }, post) => (reading.approval ? this.#takeDecision(post) : this.#handleHello(author)),
    });
    this.#decisions = {
      catchUp: (devices, signal) => catchUp(endpoint, this.#reader, devices, signal),
      stored: (devices) => this.#decisionWrites.drained(devices),
    };
    this.#timer = new DueTimer(endpoint, [INDEX.due], (key) => this.#reconcileInBackground(key));
  }

  /** Resumes the open approvals, and follows them until the endpoint ends. */
  start(): void {
    this.#readMissed();
    this.#sentRequests.watch(() => this.#timer.update());
    this.#parts.reader.claim((message) => this.#reader.take(message, true));
    this.#reader.acknowledge(this.#closed.signal).catch(this.#endpoint.log.onFailure("acknowledging posts"));
    void this.#timer.run();
    void this.#watch();
  }

  /** Call it before a device is sent a request. Its decision is then found even if other code acknowledges that post. */
  expectAnswerFrom(device: AgentAddress): Promise<void> {
    return this.#reader.include(device);
  }

  /**
   * Runs a pass for one approval, after those that are already queued for it.
   *
   * @throws if the store fails, or the endpoint closes.
   */
  reconcile(key: string): Promise<PassResult> {
    const pass = this.#passes.run(key, async () => {
      const result = await new Reconciler(this.#parts, this.#decisions).run(key, this.#closed.signal);
      if (result.obstacle !== undefined) this.#onFailure?.(result.obstacle);
      if (result.hasFailed) this.#failed.add(key);
      else this.#failed.delete(key);
      return result;
    });
    // A pass may end in a post, such as the outcome.
    return this.#parts.writer.track(pass);
  }

  /**
   * Like `reconcile`, but also waits until the devices that can take the request or its outcome have it.
   *
   * @throws also a failure that no retry will mend, if it has kept an open request from every device.
   */
  async reconcileAndPost(key: string): Promise<Asked> {
    const { asked, attempts } = await this.reconcile(key);
    const errors = await Promise.all(attempts.map(({ result }) => result));
    const error = errors.find((error) => error !== undefined);
    if (error === undefined || asked.ending !== undefined || (await isPostedToAny(this.#parts, asked))) return asked;
    throw error;
  }

  /**
   * Lets an approval go on without a retired device, whose conversation is about to be deleted. A rejection in it still counts.
   *
   * @throws if the conversation cannot be read now.
   */
  async dropRecipient(recipient: Recipient): Promise<void> {
    const { key, device } = recipient;
    if ((await this.#sentRequests.get(key)).ending === undefined) {
      await this.#endpoint.clock.withDeadline(STEP_LIMIT, this.#closed.signal, async (signal) => {
        await this.#endpoint.refreshHeads([device], signal);
        await this.#decisions.catchUp([device], signal);
      });
      await this.reconcile(key);
    }
    await this.#sentRequests.removeRecipient(recipient);
  }

  /** Resolves when an approval has ended, and its outcome is stored for every device that can take it. */
  async ended(key: string, signal: AbortSignal | undefined): Promise<Asked> {
    const waiting = linkedController(signal, this.#closed.signal);
    let changed = new Deferred();
    const stopWatching = this.#sentRequests.watch((other) => (other ?? key) === key && changed.resolve());
    try {
      while ((await this.#sentRequests.get(key)).ending === undefined) {
        await abortable(changed.promise, waiting.signal);
        changed = new Deferred();
      }
      return await abortable(this.reconcileAndPost(key), waiting.signal);
    } finally {
      stopWatching();
      waiting.abort();
    }
  }

  async #watch(): Promise<void> {
    for await (const event of this.#endpoint.events()) {
      if (event.kind === "post") void this.#reader.tryTake(event, event.stage === "certified");
      // The hello of a device that waits to be accepted is not read.
      if (event.kind === "invitation" && event.isWaiting)
        this.#handleHello(event.from).catch(
          this.#endpoint.log.onFailure("handling a hello", { conversation: event.from }),
        );
      const isBack = event.kind === "missed" || (event.kind === "connection" && event.state === "online");
      if (isBack) this.#readMissed();
      // A connection brings the deployment's time, and follows a sleep.
      if (isBack) this.#timer.update();
      if (isBack || event.kind === "contacts") void this.#retries.run();
    }
    this.#closed.abort(await closingOf(this.#endpoint));
    this.#timer.stop();
  }

  #readMissed(): void {
    this.#reader.catchUp().catch(this.#endpoint.log.onFailure("reading missed decisions"));
  }

  /** A pass that no caller waits for. It never rejects. */
  async #reconcileInBackground(key: string): Promise<void> {
    await this.reconcile(key).catch((thrown: unknown) => {
      this.#endpoint.log.failed("reconciling an approval", thrown, { key });
      if (!this.#closed.signal.aborted) this.#onFailure?.(thrown);
    });
  }

  /**
   * Verifies a decision, and stores it in its device's `Recipient`. Only a device that was asked has one, so a stranger can store
   * nothing.
   */
  #takeDecision(post: Post): Promise<void> {
    const { author, hash } = post;
    return this.#decisionWrites.run(author, async () => {
      const statement = parseStatement(readContent(post.content).approval?.statement, "decision");
      const recipient = statement && (await this.#sentRequests.findRecipient(statement.payload.request, author));
      const ids = { key: recipient?.key, approval: statement?.payload.request, ...idsOfPost(post) };
      const ignore = (reason: string) => this.#endpoint.log.debug("decision ignored", { ...ids, reason });
      if (statement === undefined) return ignore("it is malformed");
      if (recipient === undefined) return ignore("the device was not asked");
      // Each post is read several times.
      if (recipient.heard === hash) return;
      const { request, ending } = await this.#sentRequests.get(recipient.key);
      if (ending !== undefined) return ignore("the approval has ended");
      const decision = await checkAuthored(this.#endpoint, statement, author);
      if (decision === undefined) return ignore("the post's author has not signed it");
      const problem = decisionProblem(request, decision);
      if (problem !== undefined) return ignore(PROBLEM_TEXTS[problem]);
      // A device that repeats itself must not queue one pass after another.
      if (withDecision(recipient, decision, hash) === recipient) return ignore("the device has decided before");
      const { state } = await this.#sentRequests.changeRecipient(recipient, (stored) =>
        withDecision(stored, decision, hash),
      );
      this.#endpoint.log.debug("decision received", ids);
      // The stored recipient makes a pass due, so nothing is lost if this one fails.
      if (state.kind === "new") void this.#reconcileInBackground(recipient.key);
    });
  }

  #handleHello(device: AgentAddress): Promise<void> {
    return this.#hellos.join(device, () => this.#parts.outbox.welcome(device));
  }
}
