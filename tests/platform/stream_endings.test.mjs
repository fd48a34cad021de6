// Tests how streams end: an idle stream stays open, a failed stream delivers its status, and the gateway logs whether
// the client or the backend ended a stream.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Code, connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { frame, grpcStatus, parse, request } from "../support/raw_http.mjs";
import { TRANSPORTS } from "../support/subscriber.mjs";
import { until } from "../support/until.mjs";
import { decode, encode } from "../support/wire.mjs";

const duplex = TRANSPORTS["an open request body"];

describe("streams without the gateway", () => {
  let deployment;
  before(async () => {
    deployment = await Deployment.start({ shards: 1, direct: true, variables: { CONCLAVE_REQUEST_LOGGER: "true" } });
  });
  after(() => deployment?.stop());

  test("the final status reaches a client that is behind on reading and is still sending", async () => {
    const stream = await duplex.open(deployment.url, { headers: { "conclave-ends-at-trailers": "1" } });
    const group = envelopes.groupId();
    // Publish more than fits in the client's receive buffer, so that the status is queued in the server's send buffer.
    await connect(deployment.url).publish.publish({ envelopes: [envelopes.groupMessageOfSize(600_000, group)] });
    stream.response.pause();
    stream.update(1, [{ topic: envelopes.groupTopic(group) }]);
    await until("the envelope to begin", () => stream.response.readableLength > 1_000);
    stream.update(0);
    await until("the stream to fail", () => deployment.log.includes(stream.headers["x-request-id"]));
    // Send more than all the buffers can hold, so that the server must either read it or reset the connection.
    await stream.sendFrame(Buffer.alloc(16 << 20));
    stream.response.resume();
    while (await stream.next()) continue;
    assert.equal(stream.ended.status, Code.InvalidArgument);
    stream.leave();
  });

  test("a failed stream's response ends even if the client never finishes the request", async () => {
    const stream = await duplex.open(deployment.url);
    stream.update(0);
    await until("the end of the response", () => stream.response.complete);
    stream.leave();
  });
});

describe("streams through the gateway", () => {
  let deployment;
  before(async () => {
    deployment = await Deployment.start({ shards: 1 });
  });
  after(() => deployment?.stop());

  test("a health Watch on an unknown service stays open until its deadline", async () => {
    const SERVICE_UNKNOWN = 3;
    const answer = await request(deployment.url, "/grpc.health.v1.Health/Watch", {
      headers: { "content-type": "application/grpc-web+proto", "grpc-timeout": "2S" },
      body: frame(encode("grpc.health.v1.HealthCheckRequest", { service: "no.such.Service" })),
    });
    const statuses = parse(answer.body).messages.map(
      (message) => decode("grpc.health.v1.HealthCheckResponse", message).status,
    );
    assert.deepEqual(statuses, [SERVICE_UNKNOWN]);
    assert.equal(grpcStatus(answer), Code.DeadlineExceeded);
  });

  test("the gateway log distinguishes a client disconnect from a backend failure", async () => {
    const lineOf = ({ headers }) =>
      until("a line of the gateway", () =>
        deployment.log.split("\n").find((line) => line.includes(`/Subscribe request ${headers["x-request-id"]}:`)),
      );
    const leaving = await duplex.open(deployment.url);
    const staying = await duplex.open(deployment.url);
    leaving.leave();
    assert.match(
      await lineOf(leaving),
      /^[\d-]+T[\d:.]+Z gateway info: .*: CANCELLED: the client cancelled or disconnected$/,
    );
    await deployment.killRuntime();
    assert.match(
      await lineOf(staying),
      /^[\d-]+T[\d:.]+Z gateway error: .*: UNAVAILABLE: the backend disconnected.*unknown: \w+/,
    );
    staying.leave();
  });
});
