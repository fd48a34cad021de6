// An HTTP proxy in front of a deployment, like those on corporate networks. It rejects WebSocket upgrades.

/** @import { TestContext } from "node:test" */
import http from "node:http";
import { pipeline } from "node:stream";
import { buffer } from "node:stream/consumers";
import { listen } from "./listen.mjs";

/**
 * Starts a proxy to `target` that stops when the test `t` ends. If `buffers` is set, the proxy buffers each response in
 * full before forwarding it. If `reject(request)` returns an HTTP status, the proxy fails that RPC with the status.
 * Both options can be changed later on the returned object.
 * @param {TestContext} t @param {string} target
 * @param {{ buffers?: boolean, reject?: (request: http.IncomingMessage) => number | false | undefined }} [options]
 */
export async function startProxy(t, target, { buffers = false, reject } = {}) {
  const server = http.createServer((request, response) => {
    const status = request.method === "POST" && proxy.reject?.(request);
    if (status) return response.writeHead(status, { "content-type": "text/html" }).end("<h1>No</h1>");
    const fail = () => response.destroy();
    const upstream = http.request(
      target + request.url,
      { method: request.method, headers: request.headers },
      (answer) => {
        response.writeHead(answer.statusCode ?? 502, answer.headers);
        if (proxy.buffers) buffer(answer).then((body) => response.end(body), fail);
        else pipeline(answer, response, () => undefined);
      },
    );
    upstream.on("error", fail);
    response.on("close", () => upstream.destroy());
    request.pipe(upstream);
  });
  server.on("upgrade", (_, socket) =>
    socket.on("error", () => undefined).end("HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n"),
  );
  const proxy = {
    url: await listen(server),
    buffers,
    reject,
    breakConnections: () => server.closeAllConnections(),
  };
  t.after(() => server.close().closeAllConnections());
  return proxy;
}
