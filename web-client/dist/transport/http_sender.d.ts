/** Sends a call with `fetch`. From another origin, it avoids the CORS preflight where it can (docs/decisions/0033). */
import { type Fields, type UnsharedBytes } from "./frames.js";
import type { HttpSettings } from "./http_options.js";
/** Sends the requests to one deployment. */
export declare class HttpSender {
  #private;
  constructor(url: string, http: HttpSettings);
  /** The values of the caller's headers. No error may show them. */
  get secrets(): readonly string[];
  /** Posts a framed message. `fields` are the call's headers. */
  send(path: string, fields: Fields, body: UnsharedBytes, signal: AbortSignal): Promise<Response>;
}
