/**
 * An *asker*, an agent that requests approvals, may sleep. It then does not notice that a user has a new device. So the device posts
 * `hello` to it, when `needsHello` says so. The asker then looks the user up, and sends the open requests.
 */
import type { AgentAddress } from "@conclave/client";
import { errorFields, type ExtendedEndpoint, type PostWriter } from "@conclave/client/extension";
import { helloContent } from "../statements/rules/format.js";
import { needsHello, nextLook } from "./rules/hello.js";

/** For each asker, the `openedAt` with which this device last said hello. That is the Registry's time of the device's visit. */
const GREETED = "approvals/greeted/";

export class Greeter {
  readonly #endpoint: ExtendedEndpoint;
  readonly #writer: PostWriter;
  readonly #askers: readonly AgentAddress[];
  readonly #signal: AbortSignal;
  /** The askers for which `greet` is at work. */
  readonly #greeting = new Set<AgentAddress>();
  /** The id of the last hello to each asker. */
  readonly #hellos = new Map<AgentAddress, string>();
  /** Cancels the timer of `#lookAgain`. */
  #cancelLook: (() => void) | undefined;
  #isStopped = false;

  constructor(endpoint: ExtendedEndpoint, writer: PostWriter, askers: Iterable<AgentAddress>, signal: AbortSignal) {
    this.#endpoint = endpoint;
    this.#writer = writer;
    this.#askers = endpoint.user === undefined ? [] : [...askers];
    this.#signal = signal;
  }

  /** Whether a hello may be due, or an asker has not certified one yet. */
  get isWaiting(): boolean {
    const { posts } = this.#endpoint.state;
    return (
      this.#greeting.size > 0 ||
      posts.some(({ address, postId }) => this.#hellos.get(address as AgentAddress) === postId)
    );
  }

  /** An agent that is not registered has asked nothing yet, and finds this device when it does. */
  greet(looks = 1): void {
    for (const asker of this.#askers) {
      if (this.#greeting.has(asker)) continue;
      this.#greeting.add(asker);
      void this.#greet(asker, looks)
        .catch((error: unknown) =>
          this.#endpoint.log.debug("hello not sent", { conversation: asker, ...errorFields(error) }),
        )
        .finally(() => this.#greeting.delete(asker));
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelLook?.();
  }

  /**
   * A tab that stays open tells the Registry so once a day. That may make an idle device active again, and a hello due. So this timer calls
   * `greet` after the next report. `looks` counts the tries to find that report.
   */
  #lookAgain(openedAt: number, looks: number): void {
    const endpoint = this.#endpoint;
    this.#cancelLook?.();
    if (this.#isStopped || endpoint.state.connection.isRetired) return;
    // Estimate: it only sets a timer.
    const { delayMs, isOverdue } = nextLook(endpoint.now() - openedAt, looks);
    this.#cancelLook = endpoint.clock.startTimer(() => this.greet(isOverdue ? looks + 1 : 1), delayMs);
  }

  async #greet(asker: AgentAddress, looks: number): Promise<void> {
    const endpoint = this.#endpoint;
    // The hello must follow this report. Otherwise the asker's lookup could still find this device idle.
    const devices = await endpoint.userRegistry.reportedOpen(this.#signal);
    const now = await endpoint.checkedNow();
    const openedAt = devices.find(({ agent }) => agent === endpoint.address)?.openedAt ?? now;
    this.#lookAgain(openedAt, looks);
    if (!needsHello(openedAt, await endpoint.values.get<number>(GREETED + asker), devices)) return;
    // All tabs get the same `openedAt`, so they post one hello.
    const { postId } = await this.#writer.writeOnce(asker, `approvals hello ${openedAt}`, helloContent(now));
    this.#hellos.set(asker, postId);
    await endpoint.values.put(GREETED + asker, openedAt);
  }
}
