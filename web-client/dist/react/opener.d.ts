import { Endpoint } from "../endpoint.js";
import type { OpenOptions } from "../types.js";
import type { Opener } from "./session.js";
/** `latest` returns the props of the last render, so that an endpoint never keeps an old `credential`. */
export declare function openerOf(first: OpenOptions, latest: () => OpenOptions): Opener;
/** Resumes the waiting messages, even if no component shows a thread. */
export declare function withThreads(endpoint: Endpoint): Endpoint;
