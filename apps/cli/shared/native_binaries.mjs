// Finds the two native programs that serve the Worker: workerd and the gateway.

import { createRequire } from "node:module";
import { Failure, errorMessage } from "./failure.mjs";
import { GATEWAY_PREFIX, GATEWAY_PROGRAM } from "./package_contents.mjs";

const require = createRequire(import.meta.url);

/** The loopback address on which workerd and the gateway listen. */
export const HOST = "127.0.0.1";

/** The name of the gateway package for the current platform. */
export const GATEWAY_PACKAGE = `${GATEWAY_PREFIX}${process.platform}-${process.arch}`;

/** @returns {string} The path of the workerd executable. */
export function findWorkerd() {
  try {
    return require("workerd").default;
  } catch (error) {
    throw new Failure(`the workerd runtime is not installed for this platform:\n${errorMessage(error)}`);
  }
}

/** Returns the path of the gateway executable, or `undefined` if its optional package is not installed. */
export function findGateway() {
  try {
    return require.resolve(`${GATEWAY_PACKAGE}/${GATEWAY_PROGRAM}`);
  } catch {
    // Expected: `require.resolve` throws if the optional gateway package is not installed.
    return undefined;
  }
}
