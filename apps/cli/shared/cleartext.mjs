// The client's rule for where a secret may go. In the package, `tools/client.mjs` replaces this file with the one that it names.

export { cleartextProblem } from "../../../web-client/ts/backend/transport/cleartext.js";
