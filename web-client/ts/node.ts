/**
 * The package's entry point for Node, Bun and Deno. It has the same exports as the browser entry point, but stores
 * agents in files.
 */
/// <reference types="node" />
import { enableFiles } from "./hosts/select.js";
import { files } from "./hosts/node/host.js";

enableFiles(files);

export * from "./index.js";
