// Tests the transport at the byte level: framing, content types, compression, CORS, and requests that are not gRPC.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { frame, grpcStatus, parse, request, statusDetails } from "../support/raw_http.mjs";
import { decode, encode } from "../support/wire.mjs";

const PUBLISH = "/xmtp.backend.v1.PublishService/Publish";
const QUERY = "/xmtp.backend.v1.QueryService/Query";
const BINARY = { "content-type": "application/grpc-web+proto" };

const INVALID_ARGUMENT = 3;
const OUT_OF_RANGE = 11;
const UNIMPLEMENTED = 12;

const publishRequest = (...list) => Buffer.from(encode("xmtp.backend.v1.PublishRequest", { envelopes: list }));

describe("the transport", () => {
  let deployment;
  let send;

  before(async () => {
    const ceiling = { CONCLAVE_MAX_REQUEST_BYTES: "26214400", CONCLAVE_MAX_RESPONSE_BYTES: "26214400" };
    deployment = await Deployment.start({
      variables: { CONCLAVE_ALLOWED_ORIGINS: "*", CONCLAVE_RATE_TRANSFER: "unlimited", ...ceiling },
    });
    send = (path, options) => request(deployment.url, path, options);
  });
  after(() => deployment?.stop());

  // API-285
  test("a unary response has one message frame, a trailer frame and no content-length", async () => {
    const body = frame(publishRequest(envelopes.groupMessage(envelopes.groupId(), "hello")));
    const answer = await send(PUBLISH, { headers: BINARY, body });
    assert.equal(answer.status, 200);
    assert.equal(answer.headers["content-type"], "application/grpc-web+proto");
    assert.equal(answer.headers["content-length"], undefined);
    assert.match(answer.headers["x-request-id"], /^[0-9a-f-]{36}$/);
    const { messages, trailers } = parse(answer.body);
    assert.equal(messages.length, 1);
    assert.match(trailers, /^grpc-status:0\r\n/);
    const response = decode("xmtp.backend.v1.PublishResponse", messages[0]);
    assert.equal(response.envelopeMetas.length, 1);
  });

  // API-285
  test("all variants of the gRPC-Web content type are accepted, including text mode", async () => {
    const group = envelopes.groupId();
    const body = frame(publishRequest(envelopes.groupMessage(group, "hello")));
    for (const type of ["application/grpc-web", "Application/GRPC-Web+Proto; charset=utf-8"]) {
      assert.equal(grpcStatus(await send(PUBLISH, { headers: { "content-type": type }, body })), 0, type);
    }
    for (const type of ["application/grpc-web-text", "application/grpc-web-text+proto"]) {
      const parts = [body.subarray(0, 7), body.subarray(7)].map((part) => part.toString("base64")).join("");
      const answer = await send(PUBLISH, { headers: { "content-type": type }, body: parts });
      assert.match(answer.headers["content-type"], /^application\/grpc-web-text/);
      const padded = answer.body.toString("latin1").match(/[^=]+=*/g);
      const decoded = Buffer.concat(padded.map((part) => Buffer.from(part, "base64")));
      assert.equal(grpcStatus({ body: decoded }), 0, type);
    }
  });

  // API-281
  test("a request that declares compression in a header or frame flag fails with UNIMPLEMENTED", async () => {
    const message = publishRequest(envelopes.groupMessage(envelopes.groupId(), "hello"));
    const declared = await send(PUBLISH, { headers: { ...BINARY, "grpc-encoding": "gzip" }, body: frame(message) });
    assert.equal(grpcStatus(declared), UNIMPLEMENTED);
    const flagged = await send(PUBLISH, { headers: BINARY, body: frame(message, 1) });
    assert.equal(grpcStatus(flagged), UNIMPLEMENTED);
    const whole = await send(PUBLISH, { headers: { ...BINARY, "content-encoding": "gzip" }, body: frame(message) });
    assert.equal(grpcStatus(whole), UNIMPLEMENTED);
    const identity = await send(PUBLISH, { headers: { ...BINARY, "grpc-encoding": "identity" }, body: frame(message) });
    assert.equal(grpcStatus(identity), 0);
  });

  // API-281, API-282
  test("a request over the size limit fails with OUT_OF_RANGE, and the next request succeeds", async () => {
    const { body } = await send("/xmtp.backend.v1.ConfigurationService/GetConfiguration", {
      headers: BINARY,
      body: frame(Buffer.alloc(0)),
    });
    const { limits } = decode("xmtp.backend.v1.GetConfigurationResponse", parse(body).messages[0]);
    const tooLong = frame(Buffer.alloc(Number(limits.maxRequestBytes) + 1));
    assert.equal(grpcStatus(await send(PUBLISH, { headers: BINARY, body: tooLong })), OUT_OF_RANGE);
    assert.equal(grpcStatus(await send(QUERY, { headers: BINARY, body: frame(Buffer.alloc(0)) })), 0);
  });

  // API-282, API-283
  test("requests and responses of exactly 25 MiB succeed, and a larger response fails", async () => {
    const CEILING_BYTES = 26_214_400;
    const group = envelopes.groupId();
    let count = 0;
    const templates = new Map();
    /** Returns a distinct envelope of the given length. */
    const next = (bytes) => {
      if (!templates.has(bytes)) templates.set(bytes, envelopes.groupMessageOfSize(bytes, group).payload.value.data);
      const data = templates.get(bytes).slice();
      data[data.length - 1] = count += 1;
      return { payload: { case: "groupMessage", value: { data } } };
    };
    const many = Array.from({ length: 25 }, () => next(1_040_000));
    const rest = (list) => CEILING_BYTES - publishRequest(...list).length;
    // The last envelope also needs a tag and a three-byte length.
    const exact = publishRequest(...many, next(rest(many) - 4));
    assert.equal(exact.length, CEILING_BYTES);
    const published = await send(PUBLISH, { headers: BINARY, body: frame(exact) });
    assert.equal(grpcStatus(published), 0);

    const { envelopeMetas } = decode("xmtp.backend.v1.PublishResponse", parse(published.body).messages[0]);
    const last = envelopeMetas.at(-1).cursor.sequenceId;
    const read = async (type) => {
      const queries = [{ topic: envelopes.groupTopic(group), cursor: { sequenceId: last } }];
      const query = frame(Buffer.from(encode("xmtp.backend.v1.QueryRequest", { queries, limit: 1000 })));
      const isText = type.includes("text");
      const answer = await send(QUERY, {
        headers: { "content-type": type },
        body: isText ? query.toString("base64") : query,
      });
      return { ...answer, ...parse(isText ? Buffer.from(answer.body.toString("latin1"), "base64") : answer.body) };
    };
    const page = Array.from({ length: 24 }, () => next(1_040_000));
    assert.equal(grpcStatus(await send(PUBLISH, { headers: BINARY, body: frame(publishRequest(...page)) })), 0);
    const {
      messages: [almost],
    } = await read("application/grpc-web");
    const [one] = decode("xmtp.backend.v1.QueryResponse", almost).envelopes;
    const around = encode("xmtp.backend.v1.QueryResponse", { envelopes: [one] }).length - 1_040_000;
    const filler = CEILING_BYTES - almost.length - around;
    // Split the filler into two envelopes, because a single one would exceed the envelope size limit.
    const halves = [Math.floor((filler - around) / 2), Math.ceil((filler - around) / 2)].map(next);
    assert.equal(grpcStatus(await send(PUBLISH, { headers: BINARY, body: frame(publishRequest(...halves)) })), 0);
    for (const type of ["application/grpc-web", "application/grpc-web-text"]) {
      const { messages, trailers } = await read(type);
      assert.match(trailers, /^grpc-status:0\r\n/);
      assert.equal(messages[0].length, CEILING_BYTES, type);
    }
    assert.equal(grpcStatus(await send(PUBLISH, { headers: BINARY, body: frame(publishRequest(next(100))) })), 0);
    assert.equal(grpcStatus(await read("application/grpc-web")), OUT_OF_RANGE);
  });

  // API-223, API-285
  test("a rejected publish includes a PublishError in its status details", async () => {
    const answer = await send(PUBLISH, { headers: BINARY, body: frame(publishRequest({})) });
    assert.equal(answer.status, 200);
    assert.equal(grpcStatus(answer), INVALID_ARGUMENT);
    const { details } = statusDetails(answer);
    assert.equal(details[0].typeUrl, "type.googleapis.com/xmtp.backend.v1.PublishError");
    assert.equal(decode("xmtp.backend.v1.PublishError", details[0].value).index, 0);
  });

  // API-285
  test("a rejected unary or streaming call has its status in the headers and an empty body", async () => {
    const garbage = frame(Buffer.from([0xff]));
    for (const [path, headers, body, status] of [
      [PUBLISH, BINARY, garbage, INVALID_ARGUMENT],
      [QUERY, { "content-type": "application/grpc-web-text" }, garbage.toString("base64"), INVALID_ARGUMENT],
      [QUERY, { ...BINARY, "cf-ray": "1", "x-grpc-web": "1" }, garbage, INVALID_ARGUMENT],
      ["/xmtp.backend.v1.SubscriptionService/SubscribeStatic", BINARY, garbage, INVALID_ARGUMENT],
      [
        "/xmtp.backend.v1.SubscriptionService/Subscribe",
        { ...BINARY, "grpc-encoding": "gzip" },
        garbage,
        UNIMPLEMENTED,
      ],
    ]) {
      const answer = await send(path, { headers, body });
      assert.deepEqual(
        [answer.status, answer.headers["grpc-status"], answer.body.length],
        [200, String(status), 0],
        path,
      );
      assert.ok(answer.headers["grpc-message"], path);
    }
  });

  // API-285
  test("a rejection uses a trailer frame when Cloudflare may translate it to native gRPC", async () => {
    const answer = await send(PUBLISH, { headers: { ...BINARY, "cf-ray": "1" }, body: frame(publishRequest({})) });
    assert.equal(answer.headers["grpc-status"], undefined);
    assert.equal(grpcStatus(answer), INVALID_ARGUMENT);
  });

  test("an undecodable message or truncated frame returns a gRPC error instead of crashing", async () => {
    const garbage = frame(Buffer.from([0xff, 0xff, 0xff]));
    const cut = frame(publishRequest(envelopes.groupMessage(envelopes.groupId(), "x"))).subarray(0, -1);
    for (const body of [garbage, cut, Buffer.alloc(0), Buffer.from([0])]) {
      const answer = await send(PUBLISH, { headers: BINARY, body });
      assert.equal(answer.status, 200);
      assert.ok(grpcStatus(answer) > 0);
    }
  });

  test("an unknown RPC path returns UNIMPLEMENTED", async () => {
    const answer = await send("/xmtp.backend.v1.QueryService/Get", { headers: BINARY, body: frame(Buffer.alloc(0)) });
    assert.equal(grpcStatus(answer), UNIMPLEMENTED);
  });

  test("a request that is not gRPC-Web is rejected without running the RPC", async () => {
    const group = envelopes.groupId();
    const body = frame(publishRequest(envelopes.groupMessage(group, "hidden")));
    for (const type of ["application/json", "text/plain", ""]) {
      const answer = await send(PUBLISH, { headers: type ? { "content-type": type } : {}, body });
      assert.equal(answer.status, 415, type);
    }
    assert.equal((await send(PUBLISH, { method: "GET" })).status, 405);
    const query = Buffer.from(
      encode("xmtp.backend.v1.QueryRequest", { queries: [{ topic: envelopes.groupTopic(group) }] }),
    );
    const { messages } = parse((await send(QUERY, { headers: BINARY, body: frame(query) })).body);
    assert.equal(decode("xmtp.backend.v1.QueryResponse", messages[0]).envelopes.length, 0);
  });

  // API-285
  test("CORS allows any origin when configured with `*`, and exposes the status headers", async () => {
    const preflight = await send(PUBLISH, {
      method: "OPTIONS",
      headers: {
        origin: "https://app.example",
        "access-control-request-method": "POST",
        "access-control-request-headers": "content-type,x-grpc-web,conclave-expected-router-instance",
      },
    });
    assert.equal(preflight.status, 204);
    assert.equal(preflight.body.length, 0);
    assert.equal(preflight.headers["access-control-allow-origin"], "*");
    assert.match(preflight.headers["access-control-allow-headers"], /conclave-expected-router-instance/);
    const answer = await send(PUBLISH, {
      headers: { ...BINARY, origin: "https://app.example" },
      body: frame(publishRequest({})),
    });
    const exposed = answer.headers["access-control-expose-headers"].toLowerCase().split(/\s*,\s*/);
    for (const name of [
      "grpc-status",
      "grpc-message",
      "grpc-status-details-bin",
      "x-request-id",
      "conclave-router-instance",
    ]) {
      assert.ok(exposed.includes(name), name);
    }
  });

  test("`grpc-timeout` is enforced, and a malformed value is rejected", async () => {
    const body = frame(Buffer.alloc(0));
    assert.equal(grpcStatus(await send(QUERY, { headers: { ...BINARY, "grpc-timeout": "10S" }, body })), 0);
    for (const over of ["0m", "0S", "1n"]) {
      const late = await send(QUERY, { headers: { ...BINARY, "grpc-timeout": over }, body });
      assert.equal(grpcStatus(late), 4, `${over} is DEADLINE_EXCEEDED`);
    }
    const malformed = await send(QUERY, { headers: { ...BINARY, "grpc-timeout": "soon" }, body });
    assert.ok(grpcStatus(malformed) > 0);
  });

  test("the site is served at the root", async () => {
    const page = await send("/", { method: "GET" });
    assert.equal(page.status, 200);
    assert.match(page.headers["content-type"], /^text\/html/);
    assert.equal((await send("/no/such/page", { method: "GET" })).status, 404);
  });
});
