/**
 * The two ends of the port for *early reads*, which a page makes before the engine is running. They need their own port
 * because a worker does not serve its page's normal calls until the engine runs.
 */
import { Deferred } from "../rules/util/deferred.js";
import type { EarlyReadCall, EarlyReadAccess } from "../owner/early_read_server.js";

/** Serves the early read requests that arrive on `port`, using `read`. */
export function serveEarlyReads(port: MessagePort, read: EarlyReadAccess["read"]): void {
  port.onmessage = async ({ data: [number, call] }: MessageEvent<[number, EarlyReadCall]>) =>
    port.postMessage([number, await read(call)]);
}

/** Returns a function that sends an early read request over `port` and resolves with the response. */
export function createEarlyReadClient(port: MessagePort): EarlyReadAccess["read"] {
  const pending = new Map<number, Deferred<unknown>>();
  let last = 0;
  port.onmessage = ({ data: [number, response] }: MessageEvent<[number, unknown]>) => {
    pending.get(number)?.resolve(response);
    pending.delete(number);
  };
  return (call) => {
    const response = new Deferred<unknown>();
    pending.set(++last, response);
    port.postMessage([last, call]);
    return response.promise;
  };
}
