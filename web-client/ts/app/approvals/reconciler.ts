/**
 * The reconciliation loop for one sent approval request. Start at `Reconciler.run`.
 *
 * It reads the stored state, asks the `Planner` which steps are missing, executes them, and repeats until none is left. A step may
 * look up a user's devices, post the request to one, or sign the outcome. One such run is a *pass*. Every step is idempotent, so a
 * later pass repairs any crash or failure. `asker.ts` decides when a pass runs.
 */
import type { Endpoint } from "../../endpoint/index.js";
import {
  type Asked,
  idsOf,
  type Recipient,
  markProcessed,
  withEnding,
  withoutApproval,
  withPass,
} from "../../rules/approvals/asked.js";
import { approvalContent } from "../../rules/approvals/format.js";
import { outcomeTime } from "../../rules/approvals/outcome.js";
import { type Conclusion, Planner, type Step, type Stored } from "../../rules/approvals/planner.js";
import { isoTime, type Party } from "../../rules/content/statement.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import { errorFields } from "../../rules/log/line.js";
import type { AgentAddress } from "../../rules/types.js";
import { checkDevice, type DeviceCheck } from "../../rules/users/judgement.js";
import { isUser } from "../../rules/addresses.js";
import { signStatement } from "../receipt/statements.js";
import { deviceOf, recipientsOf } from "../users/devices.js";
import { SentRequests } from "./sent_requests.js";
import { storeOnce } from "../posts/store_once.js";

/** How long one step may wait for the deployment. A later pass tries it again. */
const STEP_LIMIT = {
  ms: 15_000,
  late: () => new ConclaveError("network-unavailable", "the deployment does not answer", { retryable: true }),
};

/** Lets a pass wait for the decisions that are still being read or stored. */
export interface DecisionSource {
  /** Reads these devices' conversations to their end, or throws. */
  catchUp(devices: readonly AgentAddress[], signal: AbortSignal): Promise<void>;
  /** Resolves when the decisions that have arrived from these devices are stored. */
  stored(devices: readonly AgentAddress[]): Promise<void>;
  /** Adds a device's conversation to those that are scanned for decisions after a restart. */
  include(device: AgentAddress): Promise<void>;
}

/** Why a pass runs. */
export interface Trigger {
  /** When it happened, on the local clock. A device list that was cached earlier may lack a new device. */
  readonly since: number;
  /** The addressee whose device has said hello. */
  readonly helloFrom?: Party;
}

/** The approval after a pass, and the pass's errors. */
export interface PassResult {
  readonly asked: Asked;
  /** Whether a step has failed. A later pass is then due. */
  readonly hasFailed: boolean;
  /** A failure that no retry will mend, if it has kept an open request from every device. */
  readonly permanentError: unknown;
  /** A failure that the app should know: a device has too many unfinished posts, or a request with enough approvals must stay open. */
  readonly obstacle: unknown;
}

/** Signs an outcome and stores it, unless one is stored. Returns the approval with the stored outcome. */
export async function storeOutcome(
  endpoint: Endpoint,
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
  const ended = await endpoint.part(SentRequests).change(key, (asked) => withEnding(asked, { outcome, decisions }));
  endpoint.log.debug("approval ended", { ...idsOf(ended), outcome: ended.ending?.outcome.statement.payload.outcome });
  return ended;
}

function notApproved(asked: Asked, cause: unknown): ConclaveError {
  const message = `the request "${idsOf(asked).key}" is not approved yet, because ${errorFields(cause)["reason"]}`;
  return new ConclaveError("certification-unavailable", message, { cause, retryable: true });
}

const postKey = (kind: "request" | "outcome", { request }: Asked): string => `${kind}-${request.hash}`;

/** Whether the request is stored for a device, and also the outcome if there is one. */
export async function isPostedTo(endpoint: Endpoint, device: AgentAddress, asked: Asked): Promise<boolean> {
  const has = async (kind: "request" | "outcome") =>
    (await endpoint.findSent(device, postKey(kind, asked))) !== undefined;
  return (await has("request")) && (asked.ending === undefined || has("outcome"));
}

export class Reconciler {
  readonly #endpoint: Endpoint;
  readonly #sentRequests: SentRequests;
  readonly #decisions: DecisionSource;
  readonly #since: number;
  readonly #planner: Planner;
  readonly #failures: unknown[] = [];
  #hasPosted = false;

  constructor(endpoint: Endpoint, decisions: DecisionSource, { since, helloFrom }: Trigger) {
    this.#endpoint = endpoint;
    this.#sentRequests = endpoint.part(SentRequests);
    this.#decisions = decisions;
    this.#since = since;
    this.#planner = new Planner(helloFrom);
  }

  /** @throws if the store fails. */
  async run(key: string, closed: AbortSignal): Promise<PassResult> {
    for (let devices: AgentAddress[] = []; ; ) {
      await this.#decisions.stored(devices);
      const stored = await this.#sentRequests.read(key);
      const now = this.#endpoint.now();
      const steps = this.#planner.steps(stored, now);
      if (steps.length === 0) return this.#finishPass(key, stored, now);
      await Promise.all(steps.map((step) => this.#attempt(step, stored, closed)));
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
    const isFinal = (thrown: unknown): boolean => !(thrown instanceof ConclaveError && thrown.retryable);
    const permanentError = this.#hasPosted || asked.ending ? undefined : this.#failures.find(isFinal);
    const obstacle = this.#failures.find((thrown) => !isFinal(thrown) && hasCode(thrown, "certification-unavailable"));
    return { asked, hasFailed: this.#failures.length > 0, permanentError, obstacle };
  }

  async #attempt(step: Step, stored: Stored, closed: AbortSignal): Promise<void> {
    try {
      await this.#endpoint.clock.withDeadline(STEP_LIMIT, closed, (signal) => this.#execute(step, stored, signal));
      this.#planner.record(step, "done");
    } catch (cause) {
      const keepsOpen =
        (step.kind === "catch-up" || step.kind === "check") && !hasCode(cause, "closed") && !closed.aborted;
      const thrown = keepsOpen ? notApproved(stored.asked, cause) : cause;
      const conversation =
        step.kind === "post" ? step.device : step.kind === "add-recipient" ? step.recipient.device : undefined;
      this.#endpoint.log.failed("approval step", thrown, { ...idsOf(stored.asked), step: step.kind, conversation });
      this.#failures.push(thrown);
      this.#planner.record(step, "failed");
    }
  }

  async #execute(step: Step, { asked, recipients }: Stored, signal: AbortSignal): Promise<void> {
    switch (step.kind) {
      case "catch-up":
        return this.#decisions.catchUp(
          step.recipients.map(({ device }) => device),
          signal,
        );
      case "check":
        return void (await Promise.all(step.recipients.map((recipient) => this.#check(recipient, signal))));
      case "end":
        return void (await storeOutcome(this.#endpoint, asked, step.conclusion, null));
      case "find-devices":
        return this.#findDevices(asked, step.addressee, signal);
      case "add-recipient":
        return this.#addRecipient(step.recipient, signal);
      case "post":
        return this.#post(step, { asked, recipients }, signal);
    }
  }

  async #findDevices(asked: Asked, addressee: Party, signal: AbortSignal): Promise<void> {
    const maxAgeMs = Math.max(this.#endpoint.clock.now() - this.#since, 0) + 1;
    const devices = isUser(addressee)
      ? await recipientsOf(this.#endpoint, addressee, { maxAgeMs, signal })
      : [addressee];
    this.#endpoint.log.debug("devices found", { ...idsOf(asked), to: addressee, devices: devices.length });
    this.#planner.found(addressee, devices);
  }

  /** A device whose conversation is blocked or damaged cannot be asked. As a recipient, it would keep every new request open. */
  async #addRecipient(recipient: Recipient, signal: AbortSignal): Promise<void> {
    const { device } = recipient;
    if ((await this.#endpoint.readState(device, signal)) === "blocked")
      throw new ConclaveError("blocked", `${device} is blocked`);
    await this.#decisions.include(device);
    await this.#sentRequests.changeRecipient(recipient, (stored) => stored);
  }

  async #lookUpSigner({ addressee, device }: Recipient, signal: AbortSignal): Promise<DeviceCheck> {
    if (isUser(addressee)) return checkDevice(await deviceOf(this.#endpoint, device, { maxAgeMs: 0, signal }));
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

  async #post(
    { device, posts }: Step & { kind: "post" },
    { asked, recipients }: Stored,
    signal: AbortSignal,
  ): Promise<void> {
    const [endpoint, { request, files, ending }] = [this.#endpoint, asked];
    if ((await deviceOf(endpoint, device, { maxAgeMs: Infinity, signal }))?.state === "retired") return;
    for (const kind of posts) {
      const isOutcome = kind === "outcome" && ending !== undefined;
      const statements = (isOutcome ? [ending.outcome, ...ending.decisions] : [request]).map((one) => one.statement);
      const id = postKey(kind, asked);
      if ((await endpoint.findSent(device, id)) !== undefined) continue;
      const content = approvalContent(statements, isOutcome ? [] : files, { at: endpoint.now(), after: null, id });
      const { postId } = await storeOnce(endpoint, device, id, content, signal);
      endpoint.log.debug(`${kind} posted`, { ...idsOf(asked), conversation: device, post: postId });
      for (const recipient of recipients)
        if (recipient.device === device) this.#sentRequests.budget?.chargeAddressee(recipient.addressee, content);
    }
    this.#hasPosted = true;
  }
}
