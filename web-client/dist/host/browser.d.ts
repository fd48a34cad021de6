import type { PlatformHost } from "./host.js";
export declare const browser: PlatformHost;
