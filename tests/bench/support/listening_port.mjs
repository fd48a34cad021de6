// Finds the port that a workerd process has opened.

import { createInterface } from "node:readline";

/**
 * Resolves with the port of the socket named `socket` once it is listening, or rejects if the process ends first.
 * `runtime` must have been spawned with `--control-fd=3` and a pipe for that descriptor.
 */
export async function listeningPort(runtime, socket) {
  for await (const line of createInterface({ input: runtime.stdio[3] })) {
    const report = JSON.parse(line);
    if (report.event === "listen" && report.socket === socket) return report.port;
  }
  throw new Error(`the runtime ended before it opened its socket "${socket}"`);
}
