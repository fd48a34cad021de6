/**
 * A device that returns may have hundreds of requests and outcomes to verify, and the person waits for the newest. So it works on one post
 * at a time for each *asker*, an agent that requests approvals, and on the newest first (LIFO).
 *
 * After an absence, the open requests are behind many that have ended, and each outcome is behind its request. So in this order an
 * open request shows at once, and one that has ended does not show as open first.
 */
import type { AgentAddress } from "@conclave/client";
import { Deferred, type ExtendedEndpoint, settlementOf } from "@conclave/client/extension";

/** How long a post waits for the newer ones that are still being read, and how often it looks. */
const READING_MS = { longest: 2_000, poll: 20 };

interface Job {
  readonly work: () => Promise<void>;
  readonly done: Deferred;
  readonly pushedAt: number;
}

export class PostStack {
  readonly #endpoint: ExtendedEndpoint;
  /** The unfinished jobs of each asker that has any, oldest first. */
  readonly #waiting = new Map<AgentAddress, Job[]>();

  constructor(endpoint: ExtendedEndpoint) {
    this.#endpoint = endpoint;
  }

  /** How many jobs of the askers that `includes` selects are waiting or running. */
  size(includes: (asker: AgentAddress) => boolean): number {
    return [...this.#waiting].reduce((sum, [asker, jobs]) => sum + (includes(asker) ? jobs.length : 0), 0);
  }

  /** Settles as `work` does. */
  push(asker: AgentAddress, work: () => Promise<void>): Promise<void> {
    const job = { work, done: new Deferred(), pushedAt: this.#endpoint.clock.monotonic() };
    const jobs = this.#waiting.get(asker);
    if (jobs === undefined) void this.#run(asker, [job]);
    else jobs.push(job);
    return job.done.promise;
  }

  /** Resolves when the jobs that these askers have now are over. */
  async drained(includes: (asker: AgentAddress) => boolean): Promise<void> {
    const jobs = [...this.#waiting].flatMap(([asker, jobs]) => (includes(asker) ? jobs : []));
    await Promise.all(jobs.map(({ done }) => settlementOf(done.promise)));
  }

  async #run(asker: AgentAddress, jobs: Job[]): Promise<void> {
    this.#waiting.set(asker, jobs);
    for (let [oldest] = jobs; oldest !== undefined; [oldest] = jobs) {
      await this.#untilRead(asker, oldest.pushedAt + READING_MS.longest);
      const newest = jobs.at(-1) ?? oldest;
      await newest.work().then(newest.done.resolve, newest.done.reject);
      jobs.splice(jobs.lastIndexOf(newest), 1);
    }
    this.#waiting.delete(asker);
  }

  async #untilRead(asker: AgentAddress, deadline: number): Promise<void> {
    const endpoint = this.#endpoint;
    while (endpoint.clock.monotonic() < deadline && (await isBehind(endpoint, asker)))
      await endpoint.clock.sleepOrThrow(READING_MS.poll, undefined);
  }
}

/** Whether the endpoint is online, and has not read an asker's conversation to its end. */
export async function isBehind(endpoint: ExtendedEndpoint, asker: AgentAddress): Promise<boolean> {
  if (endpoint.state.connection.state !== "online") return false;
  // Expected: the conversation is damaged or the endpoint is closed. Both are reported, and nothing more will be read.
  return (await endpoint.readState(asker).catch(() => undefined)) === "behind";
}
