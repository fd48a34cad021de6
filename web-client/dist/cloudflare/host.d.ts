/** The host in a Durable Object. The platform runs one instance of an object, and that opens one endpoint at a time: no lock is needed. */
import type { Host } from "../host/host.js";
import type { ObjectStorage } from "./storage.js";
export declare function objectHost(storage: ObjectStorage): Host;
