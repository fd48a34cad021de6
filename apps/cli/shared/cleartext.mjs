// Re-exports the client's check for whether secrets may be sent to a URL. In the published package,
// `tools/assemble_package.mjs` replaces this file with the re-exported module.

export { cleartextProblem } from "../../../web-client/ts/backend/transport/cleartext.js";
