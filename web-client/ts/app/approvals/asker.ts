/**
 * Follows an endpoint's approvals, also when no caller waits. An approval costs nothing until it has a decision, a new device or a
 * time that is due. Start at `#watch`.
 */
import { closingOf, type Endpoint, startTimer } from "../../endpoint/index.js";
import { type Asked, INDEX, withDecision } from "../../rules/approvals/asked.js";
import { decisionProblem } from "../../rules/approvals/outcome.js";
import { sortable } from "../../rules/approvals/times.js";
import { parseStatement } from "../../rules/content/statement.js";
import type { Address, AgentAddress, Post } from "../../rules/types.js";
import { abortable, following } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { Queues } from "../../rules/util/queues.js";
import { Rerun } from "../../rules/util/rerun.js";
import { checkAuthored } from "../receipt/statements.js";
import { deviceOf, userOf } from "../users/devices.js";
import { type CatchingUp, catchingUpOf } from "./catching_up.js";
import { Ledger } from "./ledger.js";
import { type Cause, isTold, Pass, type Passed, type Reading } from "./pass.js";
import { Reader, type ReadPost } from "./reader.js";
import { timeIn } from "./table.js";

/** How many due approvals are worked on at once. */
const DUE_AT_ONCE = 8;

/** The wait before work that is due already. Another pass usually has it, and a store that fails must not cause a busy loop. */
const OVERDUE_WAIT_MS = 2_000;

const ignore = (): void => undefined;

export class Asker {
  /** Gets the failures of passes that no caller waits for, and the limits that keep a post from a device. They are tried again by themselves. */
  onFailure: (error: unknown) => void = ignore;

  readonly #endpoint: Endpoint;
  readonly #ledger: Ledger;
  readonly #closed = new AbortController();
  readonly #reader: Reader;
  readonly #catchingUp: CatchingUp;
  readonly #reading: Reading;
  /** By the approval's key, so that no approval waits for another. */
  readonly #passes = new Queues<string>();
  readonly #copies = new Queues<AgentAddress>();
  /** A device's hellos share one greeting while they wait, so a flood of them queues nothing. */
  readonly #greetings = new Queues<AgentAddress>();
  /** The keys whose last pass has failed. */
  readonly #failed = new Set<string>();
  readonly #dueWork = new Rerun(() => this.#passDue());
  readonly #timing = new Rerun(() => this.#setTimer());
  #timer: { readonly dueAt: number; cancel(): void } | undefined;

  /** Use `endpoint.part(Asker)`. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#ledger = endpoint.part(Ledger);
    this.#reader = new Reader(endpoint, {
      cursors: "approvals/taken/decisions/",
      readsNewHistories: false,
      includes: () => true,
      wants: ({ signal, approval }) => signal?.kind === "hello" || approval?.statement.payload.kind === "decision",
      take: (post) => (post.reading.approval ? this.#takeDecision(post) : this.#greet(post.author)),
    });
    this.#catchingUp = catchingUpOf(endpoint, this.#reader, this.#closed.signal);
    this.#reading = {
      progress: () => this.#catchingUp.forPass(),
      copied: (devices) => this.#copies.drained(devices),
      include: (device) => this.#reader.include(device),
    };
    this.#catchingUp.begin();
    this.#ledger.watch(() => void this.#timing.run().catch(ignore));
    this.#reader.acknowledge(this.#closed.signal).catch(ignore);
    this.#dueWork.run().catch(ignore);
    void this.#watch();
  }

  /** Takes a message that somebody else is about to acknowledge. */
  async take(message: Post & { readonly address: Address }): Promise<void> {
    await this.#reader.take(message, true);
  }

  /**
   * Does what an approval needs now, after the pass that is running.
   *
   * @throws if the store fails, or the endpoint closes.
   */
  pass(key: string, cause: Cause = { since: Date.now() }): Promise<Passed> {
    return this.#passes.run(key, async () => {
      const passed = await new Pass(this.#endpoint, this.#reading, cause).run(key, this.#closed.signal);
      if (passed.limit !== undefined) this.onFailure(passed.limit);
      if (passed.hasFailed) this.#failed.add(key);
      else this.#failed.delete(key);
      return passed;
    });
  }

  /** Resolves when an approval has ended, and its outcome is stored for every device that can get it. */
  async ended(key: string, signal: AbortSignal | undefined): Promise<Asked> {
    const waiting = following(signal, this.#closed.signal);
    let changed = new Deferred();
    const stopWatching = this.#ledger.watch((other) => (other ?? key) === key && changed.resolve());
    try {
      while ((await this.#ledger.get(key)).ending === undefined) {
        await abortable(changed.promise, waiting.signal);
        changed = new Deferred();
      }
      return (await abortable(this.pass(key), waiting.signal)).asked;
    } finally {
      stopWatching();
      waiting.abort();
    }
  }

  async #watch(): Promise<void> {
    for await (const event of this.#endpoint.events()) {
      if (event.kind === "post") this.#reader.take(event, event.stage === "certified").catch(ignore);
      // The hello of a device that waits to be accepted is not read.
      if (event.kind === "invitation" && event.isWaiting) this.#greet(event.from).catch(ignore);
      if (event.kind === "missed" || (event.kind === "connection" && event.state === "online")) {
        this.#catchingUp.begin();
        for (const key of this.#failed) void this.#passAlone(key, { since: Date.now() });
      }
    }
    this.#closed.abort(await closingOf(this.#endpoint));
    this.#timer?.cancel();
  }

  /** A pass that no caller waits for. It never rejects. */
  async #passAlone(key: string, cause: Cause): Promise<void> {
    const failure = await this.pass(key, cause).then(
      ({ obstacle }) => obstacle,
      (thrown: unknown) => thrown,
    );
    if (failure !== undefined && !this.#closed.signal.aborted) this.onFailure(failure);
  }

  /** Copies a decision into its line. Only a device that was asked has one, so a stranger who knows the id stores nothing. */
  #takeDecision({ author, hash, reading }: ReadPost): Promise<void> {
    return this.#copies.run(author, async () => {
      const statement = parseStatement(reading.approval?.statement, "decision");
      const line = statement && (await this.#ledger.findLine(statement.payload.request, author));
      if (statement === undefined || line === undefined) return;
      const { request, ending } = await this.#ledger.get(line.key);
      const decision = ending ? undefined : await checkAuthored(this.#endpoint, statement, author);
      if (decision === undefined || decisionProblem(request, decision) !== undefined) return;
      // A device that repeats itself must not queue one pass after another.
      if (withDecision(line, decision, hash) === line) return;
      const { state } = await this.#ledger.changeLine(line, (stored) => withDecision(stored, decision, hash));
      // The stored line makes a pass due, so nothing is lost if this one fails.
      if (state.kind === "new") void this.#passAlone(line.key, { since: Date.now() });
    });
  }

  /** Makes the approvals of a device's user look for new devices. Only the Registry's answer adds one. */
  #greet(device: AgentAddress): Promise<void> {
    return this.#greetings.join(device, async () => {
      const since = Date.now();
      if (await this.#ledger.isEmpty()) return;
      const [endpoint, { signal }] = [this.#endpoint, this.#closed];
      const greeter = await userOf(endpoint, device, { signal });
      if (greeter === undefined) return;
      // If the lookup fails, the passes store their next attempt.
      const stored = await deviceOf(endpoint, device, { maxAgeMs: Infinity, signal }).catch(ignore);
      if (stored && stored.state === "retired") return;
      // One at a time, so that a click on the first request does not wait for the commits of all the others.
      for await (const { target } of this.#ledger.scan(INDEX.to(greeter), sortable(endpoint.now()))) {
        // A pass reads the conversations of all the user's devices, so a repeated hello must not cause one.
        if (await isTold(endpoint, device, await this.#ledger.get(target))) continue;
        await this.#passAlone(target, { since, greeter });
      }
    });
  }

  async #passDue(): Promise<void> {
    const [cause, now] = [{ since: Date.now() }, this.#endpoint.now()];
    const due = this.#ledger.scan(INDEX.due);
    const work = async (): Promise<void> => {
      for await (const entry of due) {
        if (timeIn(entry) > now) return;
        await this.#passAlone(entry.target, cause);
      }
    };
    await Promise.allSettled(Array.from({ length: DUE_AT_ONCE }, work));
    await this.#timing.run();
  }

  /** A timer is only moved forward. So a stream of changes cannot postpone work that is overdue. */
  async #setTimer(): Promise<void> {
    const [first, now] = [await this.#ledger.firstTime(INDEX.due), this.#endpoint.now()];
    const dueAt = first < now ? now + OVERDUE_WAIT_MS : first;
    if (dueAt >= (this.#timer?.dueAt ?? Infinity) || this.#closed.signal.aborted) return;
    this.#timer?.cancel();
    const work = (): void => {
      this.#timer = undefined;
      this.#dueWork.run().catch(ignore);
    };
    this.#timer = { dueAt, cancel: startTimer(work, dueAt - now) };
  }
}
