/**
 * An agent that asks for an approval can crash between any two steps of it. So no code runs the steps in a row: a reconciliation loop
 * compares the stored state with the goal. Start at `Reconciler.run`.
 *
 * It reads the stored state, asks the `Planner` which step is missing, executes it, and repeats until none is left. A step may
 * give the request to the outbox, check a signer, or sign the outcome. One such run is a *pass*. Every step is idempotent, so a
 * later pass repairs any crash or failure. `asker.ts` decides when a pass runs.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import type { DeviceCheck } from "@conclave/client/app";
import {
  abortable,
  checkDevice,
  errorFields,
  type ExtendedEndpoint,
  hasCode,
  isoTime,
  isUser,
} from "@conclave/client/extension";
import type { FirstAttempt } from "../delivery/outbox.js";
import { outcomeTime } from "../statements/rules/outcome.js";
import { signStatement } from "../statements/statements.js";
import { tryToRead } from "./catching_up.js";
import {
  type Asked,
  idsOf,
  type Recipient,
  markProcessed,
  withEnding,
  withoutApproval,
  withPass,
} from "./rules/asked.js";
import { type Conclusion, Planner, type Step, type Stored } from "./rules/planner.js";
import { type SendingParts, sendOutcome, sendRequest } from "./sending.js";
import type { SentRequests } from "./sent_requests.js";

/** How long one step may wait for the deployment. A later pass tries it again. */
export const STEP_LIMIT = {
  ms: 15_000,
  late: () => new ConclaveError("network-unavailable", "the deployment does not answer", { retryable: true }),
};

/** Lets a pass wait for the decisions that are still being read or stored. */
export interface DecisionSource {
  /** Reads these devices' conversations to their end, or throws. */
  catchUp(devices: readonly AgentAddress[], signal: AbortSignal): Promise<void>;
  /** Resolves when the decisions that have arrived from these devices are stored. */
  stored(devices: readonly AgentAddress[]): Promise<void>;
}

/** The approval after a pass, and the pass's errors. */
export interface PassResult {
  readonly asked: Asked;
  /** Whether a step has failed. A later pass is then due. */
  readonly hasFailed: boolean;
  /** Why a request with enough approvals must stay open. */
  readonly obstacle: unknown;
  /** The outbox's first attempts to post what the pass has given it. The pass does not wait for them. */
  readonly attempts: readonly FirstAttempt[];
}

/** Signs an outcome and stores it, unless one is stored. Returns the approval with the stored outcome. */
export async function storeOutcome(
  { endpoint, sentRequests }: SendingParts,
  { request }: Asked,
  { outcome: word, decisions, at }: Conclusion,
  note: string | null,
): Promise<Asked> {
  const outcome = await signStatement(endpoint, {
    kind: "outcome",
    at: isoTime(outcomeTime(request, decisions, at)),
    request: request.hash,
    outcome: word,
    decisions: decisions.map(({ hash }) => hash),
    note,
  });
  const { key } = request.statement.payload;
  const ended = await sentRequests.change(key, (asked) => withEnding(asked, { outcome, decisions }));
  endpoint.log.debug("approval ended", { ...idsOf(ended), outcome: ended.ending?.outcome.statement.payload.outcome });
  return ended;
}

function notApproved(asked: Asked, cause: unknown): ConclaveError {
  const message = `the request "${idsOf(asked).key}" is not approved yet, because ${errorFields(cause)["reason"]}`;
  return new ConclaveError("certification-unavailable", message, { cause, retryable: true });
}

export class Reconciler {
  readonly #parts: SendingParts;
  readonly #endpoint: ExtendedEndpoint;
  readonly #sentRequests: SentRequests;
  readonly #decisions: DecisionSource;
  readonly #planner = new Planner();
  readonly #failures: unknown[] = [];
  #attempts: readonly FirstAttempt[] = [];

  constructor(parts: SendingParts, decisions: DecisionSource) {
    this.#parts = parts;
    this.#endpoint = parts.endpoint;
    this.#sentRequests = parts.sentRequests;
    this.#decisions = decisions;
  }

  /** @throws if the store fails. */
  async run(key: string, closed: AbortSignal): Promise<PassResult> {
    for (let devices: AgentAddress[] = []; ; ) {
      await this.#decisions.stored(devices);
      const stored = await this.#sentRequests.read(key);
      const now = await this.#endpoint.checkedNow();
      const step = this.#planner.nextStep(stored, now);
      if (step === undefined) return this.#finishPass(key, stored, now);
      await this.#attempt(step, stored, closed);
      devices = stored.recipients.map(({ device }) => device);
    }
  }

  /** Schedules the next pass, and then marks the new decisions as processed. A crash in between repeats work, and loses none. */
  async #finishPass(key: string, stored: Stored, now: number): Promise<PassResult> {
    const next = this.#planner.nextPass(stored, now);
    const asked = await this.#sentRequests.change(key, (current) => withPass(current, stored.asked, next));
    for (const seen of stored.recipients)
      if (seen.state.kind === "new")
        await this.#sentRequests.changeRecipient(seen, (recipient) => markProcessed(recipient, seen));
    const obstacle = this.#failures.find((thrown) => hasCode(thrown, "certification-unavailable"));
    return { asked, hasFailed: this.#failures.length > 0, obstacle, attempts: this.#attempts };
  }

  async #attempt(step: Step, stored: Stored, closed: AbortSignal): Promise<void> {
    try {
      await this.#endpoint.clock.withDeadline(STEP_LIMIT, closed, (signal) => this.#execute(step, stored, signal));
      this.#planner.record(step, "done");
    } catch (cause) {
      // These two steps come only before an outcome that approves. So the error tells the app why enough approvals have no effect.
      const keepsOpen =
        (step.kind === "catch-up" || step.kind === "check") && !hasCode(cause, "closed") && !closed.aborted;
      const thrown = keepsOpen ? notApproved(stored.asked, cause) : cause;
      this.#endpoint.log.failed("approval step", thrown, { ...idsOf(stored.asked), step: step.kind });
      this.#failures.push(thrown);
      this.#planner.record(step, "failed");
    }
  }

  async #execute(step: Step, stored: Stored, signal: AbortSignal): Promise<void> {
    switch (step.kind) {
      case "catch-up":
        return this.#decisions.catchUp(
          step.recipients.map(({ device }) => device),
          signal,
        );
      case "try-to-read":
        return tryToRead(this.#endpoint, stored);
      case "check":
        return void (await Promise.all(step.recipients.map((recipient) => this.#check(recipient, signal))));
      case "end":
        return void (await storeOutcome(this.#parts, stored.asked, step.conclusion, null));
      case "send-request":
        return void (this.#attempts = await sendRequest(this.#parts, stored.asked));
      case "send-outcome":
        return void (this.#attempts = await sendOutcome(this.#parts, stored));
    }
  }

  async #lookUpSigner({ addressee, device }: Recipient, signal: AbortSignal): Promise<DeviceCheck> {
    if (isUser(addressee)) return checkDevice(await abortable(this.#parts.directory.deviceOf(device, 0), signal));
    return (await this.#endpoint.userRegistry.isSuspended(device, signal)) ? "suspended" : "ok";
  }

  /** Asks the Registry whether a signer may still decide. If not, its approval is discarded. */
  async #check(recipient: Recipient, signal: AbortSignal): Promise<void> {
    const state = await this.#lookUpSigner(recipient, signal);
    if (state === "ok") return;
    this.#endpoint.log.warn("decision ignored", {
      key: recipient.key,
      approval: recipient.id,
      conversation: recipient.device,
      reason: `its signer is ${state}`,
    });
    await this.#sentRequests.changeRecipient(recipient, withoutApproval);
  }
}
