/**
 * The host for `store: ":memory:"`. It writes no file. A store lasts until `reset` or the end of the process, so an agent that
 * is opened again still has the key of its name.
 */
import type { PlatformHost } from "../host/host.js";
export declare const isInMemory: (name: string) => boolean;
export declare const memory: PlatformHost;
