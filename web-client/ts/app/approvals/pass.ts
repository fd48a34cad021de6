/** One pass of an asker over one approval: gives an `Inquiry` its facts, and takes its steps. Start at `Pass.run`. */
import { type Endpoint, withDeadline } from "../../endpoint/index.js";
import { type Asked, type Line, retired, weighed, withEnding, withPass } from "../../rules/approvals/asked.js";
import { approvalContent } from "../../rules/approvals/format.js";
import { type Conclusion, Inquiry, type Step, type Stored } from "../../rules/approvals/inquiry.js";
import { isoTime, type Party } from "../../rules/content/statement.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import type { AgentAddress } from "../../rules/types.js";
import { checkDevice } from "../../rules/users/judgement.js";
import { isUser } from "../../rules/addresses.js";
import { signStatement } from "../receipt/statements.js";
import { deviceOf, recipientsOf } from "../users/devices.js";
import type { Progress } from "./catching_up.js";
import { Ledger } from "./ledger.js";
import { storeOnce } from "./store_once.js";

/** How long one step may wait for the deployment. A later pass tries it again. */
const STEP_LIMIT = {
  ms: 15_000,
  late: () => new ConclaveError("network-unavailable", "the deployment does not answer", { retryable: true }),
};

/** How far the asker has read its conversations. */
export interface Reading {
  progress(): Progress;
  /** Resolves when the decisions that have arrived from these devices are stored. */
  copied(devices: readonly AgentAddress[]): Promise<void>;
  include(device: AgentAddress): Promise<void>;
}

/** Why a pass runs. */
export interface Cause {
  /** The local time of the cause. An older lookup may lack a new device. */
  readonly since: number;
  /** The addressee whose device has said hello. */
  readonly greeter?: Party;
}

/** What a pass leaves. */
export interface Passed {
  readonly asked: Asked;
  /** Whether a step has failed. A later pass is then due. */
  readonly hasFailed: boolean;
  /** A failure that no retry will mend, if it has kept an open request from every device. */
  readonly obstacle: unknown;
  /** A limit that a step has met, such as that on the unfinished posts for a device that stays away. */
  readonly limit: unknown;
}

/** Signs an outcome and stores it, unless one is stored. Returns the approval with the one that stands. */
export async function end(
  endpoint: Endpoint,
  { request }: Asked,
  { outcome: word, decisions, at }: Conclusion,
  note: string | null,
): Promise<Asked> {
  const outcome = await signStatement(endpoint, {
    kind: "outcome",
    at: isoTime(at),
    request: request.hash,
    outcome: word,
    decisions: decisions.map(({ hash }) => hash),
    note,
  });
  const { key } = request.statement.payload;
  return endpoint.part(Ledger).change(key, (asked) => withEnding(asked, { outcome, decisions }));
}

const postKey = (kind: "request" | "outcome", { request }: Asked): string => `${kind}-${request.hash}`;

/** Whether the request is stored for a device, and also the outcome if there is one. */
export async function isTold(endpoint: Endpoint, device: AgentAddress, asked: Asked): Promise<boolean> {
  const has = async (kind: "request" | "outcome") =>
    (await endpoint.findSent(device, postKey(kind, asked))) !== undefined;
  return (await has("request")) && (asked.ending === undefined || has("outcome"));
}

export class Pass {
  readonly #endpoint: Endpoint;
  readonly #ledger: Ledger;
  readonly #reading: Reading;
  readonly #progress: Progress;
  readonly #since: number;
  readonly #inquiry: Inquiry;
  readonly #failures: unknown[] = [];
  #hasTold = false;

  constructor(endpoint: Endpoint, reading: Reading, { since, greeter }: Cause) {
    this.#endpoint = endpoint;
    this.#ledger = endpoint.part(Ledger);
    this.#reading = reading;
    this.#progress = reading.progress();
    this.#since = since;
    this.#inquiry = new Inquiry(greeter);
  }

  /** @throws if the store fails. */
  async run(key: string, closed: AbortSignal): Promise<Passed> {
    for (let devices: AgentAddress[] = []; ; ) {
      await this.#reading.copied(devices);
      const stored = await this.#ledger.read(key);
      const now = this.#endpoint.now();
      const steps = this.#inquiry.steps(stored, this.#progress.isDone, now);
      if (steps.length === 0) return this.#rest(key, stored, now);
      await Promise.all(steps.map((step) => this.#attempt(step, stored, closed)));
      devices = stored.lines.map(({ device }) => device);
    }
  }

  /** The next pass is stored first. A crash in between then leaves more work due, and not less. */
  async #rest(key: string, stored: Stored, now: number): Promise<Passed> {
    const next = this.#inquiry.nextPass(stored, now);
    const asked = await this.#ledger.change(key, (current) => withPass(current, stored.asked, next));
    for (const seen of stored.lines)
      if (seen.state.kind === "new") await this.#ledger.changeLine(seen, (line) => weighed(line, seen));
    const isFinal = (thrown: unknown): boolean => !(thrown instanceof ConclaveError && thrown.retryable);
    const obstacle = this.#hasTold || asked.ending ? undefined : this.#failures.find(isFinal);
    const limit = this.#failures.find((thrown) => !isFinal(thrown) && hasCode(thrown, "certification-unavailable"));
    return { asked, hasFailed: this.#failures.length > 0, obstacle, limit };
  }

  async #attempt(step: Step, stored: Stored, closed: AbortSignal): Promise<void> {
    try {
      await withDeadline(STEP_LIMIT, closed, (signal) => this.#take(step, stored, signal));
      this.#inquiry.took(step, "done");
    } catch (thrown) {
      this.#failures.push(thrown);
      this.#inquiry.took(step, "failed");
    }
  }

  async #take(step: Step, { asked, lines }: Stored, signal: AbortSignal): Promise<void> {
    switch (step.kind) {
      case "catch-up":
        return this.#progress.wait(lines.flatMap(({ device, state }) => (state.kind === "retired" ? [] : device)));
      case "check":
        return void (await Promise.all(step.lines.map((line) => this.#check(line, signal))));
      case "end":
        return void (await end(this.#endpoint, asked, step.conclusion, null));
      case "look":
        return this.#inquiry.found(step.addressee, await this.#devicesOf(step.addressee, signal));
      case "list":
        await this.#reading.include(step.line.device);
        return void (await this.#ledger.changeLine(step.line, (line) => line));
      case "tell":
        return this.#tell(step, { asked, lines }, signal);
    }
  }

  async #devicesOf(addressee: Party, signal: AbortSignal): Promise<readonly AgentAddress[]> {
    const maxAgeMs = Math.max(Date.now() - this.#since, 0) + 1;
    return isUser(addressee) ? recipientsOf(this.#endpoint, addressee, { maxAgeMs, signal }) : [addressee];
  }

  async #check(line: Line, signal: AbortSignal): Promise<void> {
    if (!isUser(line.addressee)) return;
    const device = await deviceOf(this.#endpoint, line.device, { maxAgeMs: 0, signal });
    if (checkDevice(device) !== "ok") await this.#ledger.changeLine(line, retired);
  }

  async #tell(
    { device, posts }: Step & { kind: "tell" },
    { asked, lines }: Stored,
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
      await storeOnce(endpoint, device, id, content, signal);
      for (const line of lines)
        if (line.device === device) this.#ledger.budget?.chargeAddressee(line.addressee, content);
    }
    this.#hasTold = true;
  }
}
