/** Follows one approval for its asker: gives an `Inquiry` its facts, and takes its steps. Start at `Follower.run`. */
import { type Endpoint, HandedOut, startTimer } from "../../endpoint/index.js";
import { isUser } from "../../rules/users/principal.js";
import { withContext } from "../../rules/content/context.js";
import { ConclaveError } from "../../rules/errors.js";
import type { AgentAddress, Content } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import { deviceOf, listDevices, recipientsOf } from "../users/devices.js";
import { checkDevice } from "../../rules/users/judgement.js";
import { following } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { Exchange, isUnsent } from "./exchange.js";
import {
  APPROVAL_ANSWERS,
  type Decision,
  signalContent,
  questionContent,
  readDecision,
} from "../../rules/approvals/format.js";
import { Inquiry, type Step, type StoredApproval } from "../../rules/approvals/inquiry.js";
import type { LedgerEntry } from "./ledger.js";
import { storeOnce } from "./store_once.js";

/** The longest time between two looks for new devices, while the endpoint is open. */
const LOOK_MS_MAX = 60_000;

/** How long one call may wait for the deployment. It is tried again at the next look. */
const CALL_MS_MAX = 10_000;

/** `undefined` stands for an agent that is no device. */
const mayDecide = (device: Device | undefined): boolean => device === undefined || checkDevice(device) === "ok";

/** Names a step. One pass tries each step once. */
const nameOf = (step: Step): string =>
  [step.kind, "device" in step && step.device, "signal" in step && step.signal.kind].join();

export class Follower {
  readonly entry: LedgerEntry;
  readonly #endpoint: Endpoint;
  readonly #inquiry: Inquiry;
  readonly #exchanges = new Map<AgentAddress, Exchange<Decision>>();
  #phase: "running" | "over" | "stopped" = "running";
  #woken = new Deferred();
  /** Settles at the end of a pass. After the last pass it stays settled. */
  #passed = new Deferred<StoredApproval | undefined>();

  constructor(endpoint: Endpoint, entry: LedgerEntry, stored: StoredApproval) {
    this.#endpoint = endpoint;
    this.entry = entry;
    this.#inquiry = new Inquiry(stored);
  }

  get stored(): StoredApproval {
    return this.#inquiry.stored;
  }

  /** Whether nothing is left to do. */
  get isOver(): boolean {
    return this.#phase === "over";
  }

  /** Whether the endpoint has closed before that. */
  get isStopped(): boolean {
    return this.#phase === "stopped";
  }

  /** Makes passes until nothing is left to do, or until `closed` aborts. Never rejects. */
  async run(closed: AbortSignal): Promise<void> {
    while (!closed.aborted) {
      this.#woken = new Deferred();
      const [pass] = await Promise.allSettled([this.#pass(closed)]);
      if (pass.status === "rejected") this.#passed.reject(pass.reason);
      else this.#passed.resolve(this.#inquiry.result() && this.stored);
      const now = this.#endpoint.now();
      if (pass.status === "fulfilled" && this.#inquiry.isOver(now)) {
        this.#phase = "over";
        return;
      }
      this.#passed = new Deferred();
      if (closed.aborted) break;
      // A store that fails must not make this loop spin at the deadline.
      const waitMs =
        pass.status === "rejected" ? this.#inquiry.lookEveryMs(now, LOOK_MS_MAX) : this.dueInMs(LOOK_MS_MAX);
      await this.#woken.promise.finally(startTimer(this.#woken.resolve, waitMs));
    }
    this.#phase = "stopped";
    this.#passed.reject(closed.reason);
  }

  /** Starts a pass, now or after the one that is running. */
  wake(): void {
    this.#woken.resolve();
  }

  /** A device of the user has said hello. */
  knock(device: AgentAddress): void {
    if (this.stored.devices.includes(device)) return;
    this.#inquiry.knocked(this.#endpoint.now());
    this.wake();
  }

  /**
   * Waits for the end of the next pass. Resolves with what is stored if the approval has ended, and its outcome was posted.
   *
   * @throws what that pass met, if a retry would not help.
   */
  passed(): Promise<StoredApproval | undefined> {
    return this.#passed.promise;
  }

  /** Waits through as many passes as the approval takes. */
  async ended(): Promise<StoredApproval> {
    for (;;) {
      const stored = await this.passed();
      if (stored !== undefined) return stored;
    }
  }

  /** The milliseconds until the next pass is needed, if no post arrives. */
  dueInMs(lookMsMax: number): number {
    const now = this.#endpoint.now();
    return Math.max(this.#inquiry.dueAt(now, lookMsMax) - now, 0);
  }

  /** Records one post after the outcome, for each device that has the request. Returns why some did not get it. */
  async reply(content: string | Content, signal: AbortSignal): Promise<unknown[]> {
    const posts = this.#inquiry.asked().map(async (device) => {
      const id = this.entry.postKey("reply");
      return storeOnce(this.#endpoint, device, id, withContext(content, await this.#contextOf(device, id)), signal);
    });
    return (await Promise.allSettled(posts)).flatMap((post) => (post.status === "rejected" ? [post.reason] : []));
  }

  async #pass(closed: AbortSignal): Promise<void> {
    const failures: unknown[] = [];
    const attempt = async (call: (signal: AbortSignal) => Promise<void>): Promise<void> => {
      const limit = following(closed);
      const cancel = startTimer(() => limit.abort(), CALL_MS_MAX);
      await call(limit.signal).catch((thrown: unknown) => {
        if (!limit.signal.aborted && !(thrown instanceof ConclaveError && thrown.retryable)) failures.push(thrown);
      });
      cancel();
      limit.abort();
    };
    await attempt((signal) => this.#lookUp(signal));
    for (const tried = new Set<string>(); ; ) {
      await this.#read();
      const steps = this.#inquiry.steps(this.#endpoint.now()).filter((step) => !tried.has(nameOf(step)));
      if (steps.length === 0) break;
      for (const step of steps) tried.add(nameOf(step));
      await Promise.all(
        steps.map((step) =>
          step.kind === "list" || step.kind === "choose"
            ? this.entry.change(step)
            : attempt((signal) => this.#take(step, signal)),
        ),
      );
    }
    // A broken conversation with one device must not end the wait for the others.
    const fatal = failures.filter((thrown) => !isUnsent(thrown) || this.#inquiry.asked().length === 0);
    if (fatal.length > 0 && this.stored.choice === undefined) throw fatal[0];
  }

  async #lookUp(signal: AbortSignal): Promise<void> {
    const { to } = this.stored;
    const maxAgeMs = this.#inquiry.lookEveryMs(this.#endpoint.now(), LOOK_MS_MAX) / 2;
    if (!isUser(to)) {
      // An `agent:` address may be that of a device.
      const device = await deviceOf(this.#endpoint, to, { maxAgeMs, signal });
      return this.#inquiry.lookedUp(mayDecide(device) ? [to] : [], device?.state === "retired" ? [to] : []);
    }
    const recipients = await recipientsOf(this.#endpoint, to, { maxAgeMs, signal });
    const devices = await listDevices(this.#endpoint, to, { maxAgeMs: Infinity, signal });
    this.#inquiry.lookedUp(
      recipients,
      devices.flatMap(({ agent, state }) => (state === "retired" ? [agent] : [])),
    );
  }

  async #read(): Promise<void> {
    this.#inquiry.loaded(await this.entry.load());
    const now = this.#endpoint.now();
    for (const device of this.stored.devices) {
      const { isAsked, hash, response, isAnnounced } = await this.#exchange(device).read();
      const decision = response && {
        outcome: response.outcome,
        reason: response.reason,
        hash: response.hash,
        postId: response.postId,
      };
      this.#inquiry.read(device, { isAsked, request: hash, decision, isDeciding: isAnnounced }, now);
    }
  }

  async #take(step: Extract<Step, { kind: "check" | "ask" | "signal" }>, signal: AbortSignal): Promise<void> {
    const [endpoint, { device }] = [this.#endpoint, step];
    if (step.kind === "check") {
      const found = await deviceOf(endpoint, device, { maxAgeMs: 0, signal });
      const { to } = this.stored;
      this.#inquiry.checked(device, !mayDecide(found) || (isUser(to) && found?.user !== to));
    } else if (step.kind === "ask") {
      const { key, text, input, files } = this.stored;
      const form = { answers: APPROVAL_ANSWERS, deadline: step.deadline, key, input };
      const context = {
        at: step.at,
        after: endpoint.part(HandedOut).lastIn(device),
        id: this.entry.postKey("request"),
      };
      await this.#exchange(device).ask(questionContent(text, files, form, context), signal);
    } else {
      const id = this.entry.postKey(step.signal.kind);
      await storeOnce(endpoint, device, id, signalContent(step.signal, await this.#contextOf(device, id)), signal);
      this.#inquiry.noted(device, step.signal);
    }
  }

  /** The context of a post that follows the request. Of the device's posts, only the decision was looked at. */
  async #contextOf(device: AgentAddress, id: string) {
    const { hash, response } = await this.#exchange(device).read();
    if (hash === undefined) throw new ConclaveError("not-found", "the request is not recorded", { retryable: true });
    return { at: this.#endpoint.now(), after: response?.hash ?? null, replyTo: hash, id };
  }

  #exchange(device: AgentAddress): Exchange<Decision> {
    const exchange =
      this.#exchanges.get(device) ?? new Exchange(this.#endpoint, device, this.entry.postKey("request"), readDecision);
    this.#exchanges.set(device, exchange);
    return exchange;
  }
}
