// Tests which origins and hosts a deployment serves. crates/operations covers the pattern matching.

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { Code } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { grpcStatus, request } from "../support/raw_http.mjs";

const OK = 0;
const QUERY = "/xmtp.backend.v1.QueryService/Query";

async function callStatus(url, headers) {
  const options = { headers: { "content-type": "application/grpc-web", ...headers }, body: Buffer.alloc(5) };
  return grpcStatus(await request(url, QUERY, options));
}

async function socketStatus(url, headers) {
  const socket = new WebSocket(`${url.replace("http", "ws")}/xmtp.backend.v1.SubscriptionService/Subscribe`, {
    headers,
  });
  const [{ data }] = await once(socket, "message");
  socket.close();
  return Number(/grpc-status:(\d+)/.exec(await data.text())?.[1] ?? OK);
}

async function assertOrigins(url, expected) {
  for (const [origin, code] of Object.entries(expected)) {
    assert.deepEqual([await callStatus(url, { origin }), await socketStatus(url, { origin })], [code, code], origin);
  }
}

test("by default, a local deployment rejects remote origins, public hosts and proxied requests", async (t) => {
  const deployment = await Deployment.start({ shards: 1 });
  t.after(() => deployment.stop());
  const { url } = deployment;
  await assertOrigins(url, { [url]: OK, "http://localhost:5173": OK, "https://app.example": Code.PermissionDenied });
  assert.equal(await callStatus(url, { host: "rebound.example", origin: "http://rebound.example" }), Code.Unavailable);
  assert.equal(await callStatus(url, { "x-forwarded-for": "192.0.2.1:50000" }), Code.Unavailable);

  // Send the request that nginx would send with a bare `proxy_pass` directive.
  const { hostname, port, host } = new URL(url);
  const proxy = net.connect(Number(port), hostname);
  const head = [`POST ${QUERY} HTTP/1.0`, `host: ${host}`, "content-type: application/grpc-web", "content-length: 5"];
  proxy.write(`${head.join("\r\n")}\r\n\r\n\0\0\0\0\0`);
  assert.match(await text(proxy), /grpc-status: ?14/);
});

test("an origin allowlist admits the deployment's own and listed origins, and non-browser clients", async (t) => {
  const deployment = await Deployment.start({
    shards: 1,
    variables: { CONCLAVE_ALLOW_ANONYMOUS: true, CONCLAVE_ALLOWED_ORIGINS: "https://app.example" },
  });
  t.after(() => deployment.stop());
  const { url } = deployment;
  await assertOrigins(url, { [url]: OK, "https://app.example": OK, "http://localhost:5173": Code.PermissionDenied });
  assert.equal(await callStatus(url, { host: "talk.example" }), OK);
  const rebound = { host: "rebound.example", origin: "http://rebound.example" };
  assert.equal(await callStatus(url, rebound), Code.PermissionDenied);
});
