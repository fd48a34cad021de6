// Re-exports the client's text decoder. In the published package, `tools/assemble_package.mjs` replaces this file with
// the re-exported module.

export { decodeText } from "../../../web-client/ts/hosts/text_decoding.js";
