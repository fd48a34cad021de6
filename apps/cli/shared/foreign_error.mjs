// Re-exports the client's helpers for describing errors thrown by other code. In the published package,
// `tools/assemble_package.mjs` replaces this file with the re-exported module.

export { describeError, printableAddress } from "../../../web-client/ts/rules/util/foreign_error.js";
