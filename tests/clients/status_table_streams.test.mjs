// Tests the stream rows of the contract's status and bounds tables (section 7): triggers each condition and checks the
// status code that connect-es receives.
//
// For unary calls, see status_table.test.mjs and bounds_table.test.mjs. For clients that do not read, see
// tests/platform/slow_readers.test.mjs. For backend failures, see tests/platform/failure.test.mjs.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure, createRequestQueue } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";

const MAX_CURSOR = 9_223_372_036_854_775_807n;

const VARIABLES = {
  CONCLAVE_MAX_UPDATE_ADDS: "3",
  CONCLAVE_MAX_UPDATE_REMOVES: "3",
  CONCLAVE_MAX_STREAM_TOPICS: "4",
  // Allow a burst of three frames, then one per second.
  CONCLAVE_MAX_UPDATE_BURST: "3",
  CONCLAVE_MAX_UPDATE_FRAMES_PER_SECOND: "1",
  CONCLAVE_MAX_PING_BURST: "3",
  CONCLAVE_MAX_PING_FRAMES_PER_SECOND: "1",
  CONCLAVE_KEEPALIVE_INTERVAL_MS: "60000",
  CONCLAVE_MAX_PONG_WAIT_MS: "90000",
};

/** Low topic limits, which the backend requires before it accepts a small response size limit. */
const FIVE_TOPICS = { CONCLAVE_MAX_UPDATE_ADDS: "5", CONCLAVE_MAX_STATIC_TOPICS: "5" };

const topics = (count) => Array.from({ length: count }, () => envelopes.groupTopic(envelopes.groupId()));
const adding = (list) => list.map((topic) => ({ topic }));
const update = (id, adds, removes = []) => ({ case: "update", value: { id, adds, removes } });
const ping = (nonce) => ({ case: "ping", value: { nonce } });

describe("the limits and status codes of streams", () => {
  let deployment;
  let client;
  let limits;

  before(async () => {
    deployment = await Deployment.start({ shards: 2, variables: VARIABLES });
    client = connect(deployment.url);
    ({ limits } = await client.configuration.getConfiguration({}));
  });
  after(() => deployment?.stop());

  /** Sends requests, and reads until `count` frames of `kind` have arrived or the stream fails. */
  const exchange = async (sent, kind, count) => {
    const requests = createRequestQueue();
    sent.forEach((request) => requests.push(request));
    const seen = [];
    try {
      for await (const { response } of client.subscription.subscribe(requests)) {
        if (response.case === kind) seen.push(response.value);
        if (seen.length === count) break;
      }
    } finally {
      requests.end();
    }
    return seen;
  };
  const accepts = async (...updates) =>
    assert.equal((await exchange(updates, "applied", updates.length)).length, updates.length);
  const rejects = async (code, ...sent) =>
    assert.equal((await expectFailure(() => exchange(sent, "none", 1))).code, code);

  // API-281
  test("Subscribe rejects an update that adds more than max_update_adds topics", async () => {
    await accepts(update(1n, adding(topics(limits.maxUpdateAdds))));
    await rejects(Code.InvalidArgument, update(1n, adding(topics(limits.maxUpdateAdds + 1))));
  });

  // API-281
  test("Subscribe rejects an update that removes more than max_update_removes topics", async () => {
    await accepts(update(1n, [], topics(limits.maxUpdateRemoves)));
    await rejects(Code.InvalidArgument, update(1n, [], topics(limits.maxUpdateRemoves + 1)));
  });

  // API-281
  test("Subscribe rejects an update that takes the stream over max_stream_topics", async () => {
    const [one, ...rest] = topics(limits.maxStreamTopics + 1);
    const first = update(1n, adding(rest.slice(0, 2)));
    await accepts(first, update(2n, adding(rest.slice(2))));
    await rejects(Code.InvalidArgument, first, update(2n, adding([one, ...rest.slice(2)])));
    // Topics that the same update removes do not count towards the limit.
    await accepts(first, update(2n, adding([one, ...rest.slice(2)]), [rest[0]]));
  });

  // API-251, API-281
  test("Subscribe rejects a cursor whose sequence id is greater than 2^63 - 1", async () => {
    const [topic] = topics(1);
    await accepts(update(1n, [{ topic, cursor: { sequenceId: MAX_CURSOR } }]));
    await rejects(Code.InvalidArgument, update(1n, [{ topic, cursor: { sequenceId: MAX_CURSOR + 1n } }]));
  });

  // API-258, API-281
  test("a stream that exceeds the Update rate limit fails with RESOURCE_EXHAUSTED", async () => {
    const updates = (count) => Array.from({ length: count }, (_, index) => update(BigInt(index + 1), []));
    await accepts(...updates(limits.maxUpdateBurst));
    await rejects(Code.ResourceExhausted, ...updates(limits.maxUpdateBurst + 2));
  });

  // API-256, API-258, API-281
  test("a stream that exceeds the Ping rate limit fails with RESOURCE_EXHAUSTED", async () => {
    const pings = (count) => Array.from({ length: count }, (_, index) => ping(BigInt(index)));
    const pongs = await exchange(pings(limits.maxPingBurst), "pong", limits.maxPingBurst);
    assert.deepEqual(
      pongs.map(({ nonce }) => nonce),
      [0n, 1n, 2n],
    );
    await rejects(Code.ResourceExhausted, ...pings(limits.maxPingBurst + 2));
  });
});

describe("the limits and status codes of streams, with a separate deployment per test", () => {
  const served = async (variables, use) => {
    const deployment = await Deployment.start({ shards: 1, variables });
    try {
      await use(deployment, connect(deployment.url));
    } finally {
      await deployment.stop();
    }
  };
  const read = async (frames) => {
    for await (const _ of frames) continue;
  };

  // API-257, API-281
  test("a stream fails with DEADLINE_EXCEEDED when the client does not reply to a Ping", () =>
    served({ CONCLAVE_KEEPALIVE_INTERVAL_MS: "100", CONCLAVE_MAX_PONG_WAIT_MS: "200" }, async (_, client) => {
      const requests = createRequestQueue();
      const error = await expectFailure(() => read(client.subscription.subscribe(requests)));
      requests.end();
      assert.equal(error.code, Code.DeadlineExceeded);
    }));

  // A deployment refuses to start if its Started or Applied frame could exceed max_response_bytes, so that row of the
  // status table cannot be triggered here. The stream session's unit tests cover it.
  // CONF-096
  test("full Started and Applied frames fit within the smallest allowed max_response_bytes", () =>
    served(
      { ...FIVE_TOPICS, CONCLAVE_MAX_ENVELOPE_BYTES: "1", CONCLAVE_MAX_RESPONSE_BYTES: "259" },
      async (_, client) => {
        const most = adding([1, 2, 3, 4, 5].map((byte) => envelopes.welcomeTopic(new Uint8Array(32).fill(byte))));
        const first = async (kind, stream) => {
          for await (const { response } of stream) if (response.case === kind) return response.value;
        };
        assert.equal((await first("started", client.subscription.subscribeStatic({ topics: most }))).targets.length, 5);
        const requests = createRequestQueue();
        requests.push(update(1n, most));
        assert.equal((await first("applied", client.subscription.subscribe(requests))).addedTargets.length, 5);
        requests.end();
      },
    ));

  // API-254, API-281
  test("a stream fails with RESOURCE_EXHAUSTED when a stored envelope is too large for a frame", async () => {
    const state = temporaryFolder();
    const group = envelopes.groupId();
    try {
      let deployment = await Deployment.start({ shards: 1, state: state.path });
      try {
        await connect(deployment.url).publish.publish({ envelopes: [envelopes.groupMessageOfSize(5000, group)] });
      } finally {
        await deployment.stop();
      }
      const variables = { ...FIVE_TOPICS, CONCLAVE_MAX_ENVELOPE_BYTES: "1000", CONCLAVE_MAX_RESPONSE_BYTES: "2000" };
      deployment = await Deployment.start({ shards: 1, state: state.path, variables });
      try {
        const { subscription } = connect(deployment.url);
        const error = await expectFailure(() =>
          read(subscription.subscribeStatic({ topics: adding([envelopes.groupTopic(group)]) })),
        );
        assert.equal(error.code, Code.ResourceExhausted);
      } finally {
        await deployment.stop();
      }
    } finally {
      state.remove();
    }
  });
});
