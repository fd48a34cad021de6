import type { EndpointSettings } from "./owner/local_endpoint.js";
import type { TabOptions } from "./tabs/tab_client.js";
import type { OpenOptions } from "./types.js";
type WorkerStarter = (settings: EndpointSettings) => TabOptions["startWorker"];
/** Returns a factory for `startWorker`, or `undefined` if the endpoint should run in this context. */
export declare function workerStarter(options: OpenOptions): WorkerStarter | undefined;
export {};
