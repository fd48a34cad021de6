// The Worker of starter_assistant_worker.js, with its clock set back by the variable `CLOCK_BACK_MS`.
import { env } from "cloudflare:workers";
import { inThePast, setClockBack } from "../support/past_clock.mjs";
import * as worker from "./starter_assistant_worker.js";
import { waitUntilIdle } from "../support/internals.mjs";

export { ConclaveEntrypoint, default } from "./starter_assistant_worker.js";

const backMs = Number(env.CLOCK_BACK_MS);
setClockBack(backMs);

export const ConclaveRegistry = inThePast(worker.ConclaveRegistry, backMs);
export const ConclaveSequencer = inThePast(worker.ConclaveSequencer, backMs);
export const ConclaveShard = inThePast(worker.ConclaveShard, backMs);

export class Assistant extends inThePast(worker.Assistant, backMs) {
  /**
   * Returns whether the assistant has locked and signed one of its own posts in the conversation. Waits first until it
   * has nothing left to send.
   */
  hasSignedReplyTo(address) {
    return this.withEndpoint(async (endpoint) => {
      await waitUntilIdle(endpoint, 0);
      return endpoint.state.posts.some((post) => post.address === address && post.signedBy.length > 0);
    });
  }

  /** Sends an unprompted post from the assistant, without waiting for it to be certified. */
  async write(address, text) {
    await this.withEndpoint((endpoint) => endpoint.send(address, text, { until: "stored" }));
  }
}
