// The client's description of foreign errors. In the package, `tools/client.mjs` replaces this file with the one that it names.

export { describeError, printableAddress } from "../../../web-client/ts/rules/util/foreign_error.js";
