/** One opening of an object's agent. It handles messages until nothing has happened for a while, and closes. Start at `#run`. */
import { delay, type Endpoint, startTimer, type WebhookTarget } from "../../endpoint/index.js";
import type { Message } from "../../rules/types.js";
import { judgePost } from "../users/judge.js";
import { abortable } from "../../rules/util/abort.js";
import { type ApprovalHandlers, ObjectApprovals } from "./approvals.js";
import { type Handlers, Responder } from "./responder.js";
import type { Schedule } from "./schedule.js";

/** How long the agent stays after the last envelope. For half of this time, other members send no second wake-up. */
const QUIET_MS = 10_000;

/** How long the agent waits for a deployment that is away or refuses it. Waiting costs money, and an alarm does not. */
const PATIENCE_MS = 60_000;

interface Opened {
  readonly endpoint: Endpoint;
  readonly webhook: WebhookTarget;
}

/** The app's side of an agent. */
export interface App extends Handlers, ApprovalHandlers {
  /** Whether the app has an `onApproval`. */
  readonly asksForApprovals: boolean;
}

/** A retired device's message does not count. That of a device that waits to be accepted fails, so that it comes again. */
async function counts(endpoint: Endpoint, message: Message): Promise<boolean> {
  const { address, author } = message;
  const { device: verdict } = await judgePost(endpoint, address, message);
  if (verdict === "unaccepted") throw new Error(`the messages of ${author} wait until that device is accepted`);
  return verdict === "ok";
}

export class AwakeAgent {
  /** Resolves when the endpoint is closed and the next alarm is set. */
  readonly closed: Promise<void>;
  readonly #opened: Promise<Opened>;
  readonly #approvals: Promise<ObjectApprovals>;
  readonly #schedule: Schedule;
  #isClosing = false;
  /** The calls of `use` that have not ended. */
  #users = 0;
  /** The time of the latest webhook or use. */
  #neededAt = Date.now();

  constructor(open: () => Promise<Opened>, schedule: Schedule, app: App) {
    this.#schedule = schedule;
    schedule.opening();
    this.#opened = open();
    this.#approvals = this.#opened.then(({ endpoint }) => ObjectApprovals.resume(endpoint, app));
    // `#run` reports a failure.
    this.#approvals.catch(() => undefined);
    this.closed = this.#run(app).then(
      (left) => schedule.closed(...left),
      (error: unknown) => {
        schedule.closed("endpoint");
        app.onError(error);
      },
    );
  }

  /** A closing agent takes no more work. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Keeps the agent open for a while longer. */
  needed(): void {
    this.#neededAt = Date.now();
  }

  /** Keeps the agent open until `action` ends. */
  async use<T>(action: (opened: Opened, approvals: ObjectApprovals) => T | Promise<T>): Promise<T> {
    this.#users += 1;
    try {
      const result = await action(await this.#opened, await this.#approvals);
      this.#schedule.provedStable();
      return result;
    } finally {
      this.#users -= 1;
      this.needed();
    }
  }

  /** Returns the `sequence` of the newest delivery that failed, if one is left, and when the approvals need an opening. */
  async #run(app: App): Promise<[failed: number | undefined, approvalsDueAt: number]> {
    let opened: Opened | undefined;
    try {
      opened = await this.#opened;
      const { endpoint, webhook } = opened;
      // The same call before closing reports a failure. Messages are handled meanwhile.
      endpoint.enablePush(webhook).catch(() => undefined);
      const approvals = await this.#approvals;
      const handlers: Handlers = {
        onMessage: async (message, context) =>
          (await approvals.take(message, app.asksForApprovals)) || !(await counts(endpoint, message))
            ? undefined
            : app.onMessage(message, context),
        onError: app.onError,
      };
      const responder = new Responder(endpoint, handlers, () => this.#schedule.provedStable());
      do {
        await responder.handleAll();
        await approvals.handleAll();
      } while (!((await this.#waitForWork(opened, responder, approvals)) === "none" && this.#isIdle()));
      return [responder.newestFailure, approvals.dueAt];
    } finally {
      this.#isClosing = true;
      await opened?.endpoint.close();
    }
  }

  /** Resolves with `none` if the agent may close. Throws if it has waited long for the deployment. */
  async #waitForWork(opened: Opened, responder: Responder, approvals: ObjectApprovals): Promise<"none" | "maybe"> {
    const waiting = new AbortController();
    const { signal } = waiting;
    const cancel = startTimer(() => waiting.abort(), PATIENCE_MS);
    try {
      const arrival = Promise.race([responder.arrival(signal), approvals.arrival()]).then(() => "maybe" as const);
      return await abortable(Promise.race([arrival, this.#quiet(opened, signal)]), signal);
    } catch (error) {
      if (!signal.aborted) throw error;
      const { connection, limits } = opened.endpoint.state;
      if (this.#users > 0 || (connection.state === "online" && limits.length === 0)) return "maybe";
      const why = limits[0] ? `refuses it at the limit ${limits[0].category}` : `is away: ${connection.detail}`;
      throw new Error(`the agent closes with work left, because the deployment ${why}`);
    } finally {
      cancel();
      waiting.abort();
    }
  }

  async #quiet({ endpoint, webhook }: Opened, signal: AbortSignal): Promise<"none" | "maybe"> {
    await delay(this.#users > 0 ? QUIET_MS : this.#neededAt + QUIET_MS - Date.now(), signal);
    await endpoint.settled({ quietMs: QUIET_MS, signal });
    if (!this.#isIdle()) return "maybe";
    if (this.#schedule.isDailyWorkDue) {
      // A wake-up for another program may have been lost.
      await endpoint.nudge();
      this.#schedule.dailyWorkDone();
      this.needed();
      return "maybe";
    }
    // Waits until every topic that is read has its subscription.
    await endpoint.enablePush(webhook);
    return "none";
  }

  #isIdle(): boolean {
    return this.#users === 0 && Date.now() >= this.#neededAt + QUIET_MS;
  }
}
