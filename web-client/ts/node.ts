/**
 * The package's entry point for Node, Bun and Deno. It has the same exports as the browser entry point, but stores
 * agents in files.
 */
/// <reference types="node" />
import { registerFileHost } from "./hosts/select_host.js";
import { files } from "./hosts/node/host.js";

registerFileHost(files);

export * from "./index.js";
