/**
 * The two ends of the port for *early reads*, which a page makes before the engine is running. They need their own port
 * because a worker does not serve its page's normal calls until the engine runs.
 */
import { Deferred } from "../rules/util/deferred.js";
import type { EarlyCall, EarlyOffer } from "../owner/early_reads.js";

/** Serves the early read requests that arrive on `port`, using `read`. */
export function answerAt(port: MessagePort, read: EarlyOffer["read"]): void {
  port.onmessage = async ({ data: [number, call] }: MessageEvent<[number, EarlyCall]>) =>
    port.postMessage([number, await read(call)]);
}

/** Returns a function that sends an early read request over `port` and resolves with the response. */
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
