/** The package's entry in Node, Bun and Deno. It has the same exports as in a browser, and stores agents in files. */
/// <reference types="node" />
import { enableFiles } from "./hosts/select.js";
import { files } from "./hosts/node/host.js";

enableFiles(files);

export * from "./index.js";
