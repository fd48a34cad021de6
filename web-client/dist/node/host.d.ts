import type { FileHost } from "../host/host.js";
export declare const files: FileHost;
