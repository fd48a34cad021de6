// Finds the two native programs that serve the Worker: workerd and the gateway.

import { createRequire } from "node:module";
import { Failure, messageOf } from "./failure.mjs";
import { GATEWAY_PREFIX, GATEWAY_PROGRAM } from "./package.mjs";

const require = createRequire(import.meta.url);

/** The address on which the programs listen on this machine. */
export const HOST = "127.0.0.1";

/** The gateway's package for this machine. */
export const GATEWAY_PACKAGE = `${GATEWAY_PREFIX}${process.platform}-${process.arch}`;

/** @returns {string} workerd's program. */
export function findWorkerd() {
  try {
    return require("workerd").default;
  } catch (error) {
    throw new Failure(`the runtime, workerd, is not installed for this machine:\n${messageOf(error)}`);
  }
}

/** The gateway's program, if its optional package is installed. */
export function findGateway() {
  try {
    return require.resolve(`${GATEWAY_PACKAGE}/${GATEWAY_PROGRAM}`);
  } catch {
    // Expected: the package is not installed.
    return undefined;
  }
}
