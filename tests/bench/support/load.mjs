// Generates load for a fixed time. Each connection sends its next request as soon as it gets a response.

import { median } from "../../support/counting/budget.mjs";
import { Connection } from "../../support/counting/http.mjs";

/**
 * The load generator for one side of a comparison: a set of connections to a port, and the requests to send on them.
 */
export class LoadGenerator {
  #connections;
  #next;
  #expect;

  /**
   * Opens `inFlight` connections to `port`. `next` returns the bytes of each request, and `expect` throws on a wrong
   * response.
   */
  static async open({ port, inFlight, next, expect }) {
    const side = new LoadGenerator();
    side.#connections = await Promise.all(Array.from({ length: inFlight }, () => Connection.open(port)));
    side.#next = next;
    side.#expect = expect;
    return side;
  }

  /**
   * Sends requests for `milliseconds`. Returns responses per second, body bytes per second, and the median latency in
   * ms.
   */
  async run(milliseconds) {
    const begin = performance.now();
    const end = begin + milliseconds;
    const latencies = [];
    let bytes = 0;
    const send = async (connection) => {
      for (let sent = performance.now(); sent < end; ) {
        const answer = await connection.send(this.#next());
        const now = performance.now();
        latencies.push(now - sent);
        sent = now;
        this.#expect(answer);
        for (const piece of answer.body) bytes += piece.length;
      }
    };
    await Promise.all(this.#connections.map(send));
    const seconds = (performance.now() - begin) / 1000;
    return {
      perSecond: latencies.length / seconds,
      bytesPerSecond: bytes / seconds,
      latencyMs: median(latencies),
    };
  }

  close() {
    for (const connection of this.#connections) connection.close();
  }
}

export function portAndPid(deployment) {
  return { port: Number(new URL(deployment.url).port), pid: deployment.runtimes()[0].pid };
}
