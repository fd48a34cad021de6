/**
 * A worker serves its page only when the engine runs. So the reads before that, the *early reads*, have a port of their own. These
 * functions are its two ends.
 */
import { Deferred } from "../rules/util/deferred.js";
import type { EarlyCall, EarlyOffer } from "../owner/early_reads.js";

/** Answers the calls that arrive at `port`. */
export function answerAt(port: MessagePort, read: EarlyOffer["read"]): void {
  port.onmessage = async ({ data: [number, call] }: MessageEvent<[number, EarlyCall]>) =>
    port.postMessage([number, await read(call)]);
}

/** Returns the function that asks the other end of `port`. */
export function askAt(port: MessagePort): EarlyOffer["read"] {
  const unanswered = new Map<number, Deferred<unknown>>();
  let last = 0;
  port.onmessage = ({ data: [number, answer] }: MessageEvent<[number, unknown]>) => {
    unanswered.get(number)?.resolve(answer);
    unanswered.delete(number);
  };
  return (call) => {
    const answer = new Deferred<unknown>();
    unanswered.set(++last, answer);
    port.postMessage([last, call]);
    return answer.promise;
  };
}
