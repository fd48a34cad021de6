// Tests the `Backend` client behind HTTP proxies, including proxies that require a login.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Backend, toClientEnvelope, topics } from "../support/backend_client.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { account, inboxId, installation, keyPackage } from "../support/identities.mjs";
import { startProxy } from "../support/proxy.mjs";
import { until } from "../support/until.mjs";

describe("the Backend client behind a proxy", { concurrency: true, timeout: 120_000 }, () => {
  let deployment;
  let direct;
  before(async () => {
    const variables = {
      CONCLAVE_MAX_QUERY_TOPICS: "2",
      CONCLAVE_MAX_QUERY_LIMIT: "2",
      CONCLAVE_DEFAULT_QUERY_LIMIT: "2",
      CONCLAVE_MAX_STATIC_TOPICS: "2",
    };
    deployment = await Deployment.start({ shards: 1, variables });
    direct = await Backend.connect({ url: deployment.url });
  });
  after(() => deployment?.stop());

  const publish = async (envelope) => (await direct.publish([toClientEnvelope(envelope)]))[0];
  const post = (group = envelopes.groupId()) => publish(envelopes.groupMessage(group, crypto.randomUUID()));
  const next = async (subscription) => (await subscription.next()).value.meta;
  const connect = async (t, behaviour, options) => {
    const proxy = await startProxy(t, deployment.url, behaviour);
    const backend = await Backend.connect({ url: proxy.url, ...options });
    t.after(() => backend.close());
    return { proxy, backend };
  };

  for (const status of [200, 400, 401, 403, 404, 502]) {
    test(`a proxy's HTTP ${status} page fails a call as retryable and does not end a subscription`, async (t) => {
      const { proxy, backend } = await connect(t);
      const group = envelopes.groupId();
      const retried = [];
      const subscription = backend.subscribe(topics.groupMessages(group), { onRetry: (error) => retried.push(error) });
      await subscription.caughtUp();
      proxy.reject = () => status;
      proxy.breakConnections();
      await assert.rejects(backend.newest(topics.groupMessages(group)), {
        name: "ConclaveError",
        retryable: true,
        message: /proxy/,
      });
      await until("a retry after the proxy's page", () =>
        retried.some(({ message }) => /HTTP status|not gRPC-Web/.test(message)),
      );
      proxy.reject = undefined;
      assert.deepEqual(await post(group), await next(subscription));
    });
  }

  test("behind a buffering proxy, a subscription polls, catches up and handles topic changes", async (t) => {
    const { backend } = await connect(t, { buffers: true });
    const group = envelopes.groupId();
    const stored = [await post(group), await post(group), await post(group)];
    const subscription = backend.subscribe(stored[0].topic);
    for (const meta of stored) assert.deepEqual(await next(subscription), meta);
    await subscription.caughtUp();
    assert.deepEqual(await post(group), await next(subscription));
    subscription.remove(stored[0].topic);
    await post(group);
    // API-243: Query rejects key package topics.
    const published = await publish(keyPackage(installation(), inboxId(account())));
    subscription.add(published.topic);
    assert.deepEqual(await next(subscription), published);
    subscription.add({ topic: stored[0].topic, after: stored[1].sequenceId });
    assert.deepEqual(await next(subscription), stored[2]);
  });

  test("a subscription stops polling once streaming works again", async (t) => {
    let hasPolled = false;
    const reject = ({ url }) => {
      hasPolled ||= url.endsWith("/Query");
      return !hasPolled && url.endsWith("/SubscribeStatic") && 502;
    };
    const { backend } = await connect(t, { reject });
    const group = envelopes.groupId();
    const subscription = backend.subscribe(topics.groupMessages(group));
    await until(
      "the refused stream, a trial, and the stream that stays",
      () => backend.statistics().subscribeStatic >= 3,
    );
    const { query } = backend.statistics();
    assert.deepEqual(await post(group), await next(subscription));
    assert.equal(backend.statistics().query, query);
  });

  test("without WebSockets, a subscription with too many topics for SubscribeStatic polls instead", async (t) => {
    const { backend } = await connect(t);
    const stored = [await post(), await post(), await post()];
    const subscription = backend.subscribe(stored.map(({ topic }) => topic));
    assert.deepEqual(
      new Set([await next(subscription), await next(subscription), await next(subscription)]),
      new Set(stored),
    );
  });

  const LOGINS = {
    headers: { "X-Login": "secret" },
    fetch: (url, init) => fetch(url, { ...init, headers: { ...init.headers, "x-login": "secret" } }),
  };
  for (const [option, value] of Object.entries(LOGINS)) {
    test(`the ${option} option can authenticate calls and streams to a proxy that requires a login`, async (t) => {
      const { backend } = await connect(
        t,
        { reject: ({ headers }) => headers["x-login"] !== "secret" && 403 },
        { [option]: value },
      );
      const meta = await post();
      assert.deepEqual(await next(backend.subscribe(meta.topic)), meta);
      assert.equal(backend.statistics().subscribe, 0, "no WebSocket bypasses the option");
    });
  }

  test("a 401 from a proxy makes the client refresh its token", async (t) => {
    const tokens = ["old", "new"];
    const reject = ({ headers }) => headers.authorization === "Bearer old" && 401;
    const { backend } = await connect(t, { reject }, { credential: () => tokens.shift() });
    assert.equal((await backend.newest((await post()).topic)).size, 1);
  });

  test("requests use the `credentials` option, and do not follow redirects when `headers` is set", async () => {
    const seen = [];
    const spy = (url, init) => (seen.push([init.credentials, init.redirect]), fetch(url, init));
    for (const options of [{}, { credentials: "include", headers: new Headers({ a: "b" }) }])
      await Backend.connect({ url: deployment.url, fetch: spy, ...options });
    assert.deepEqual(seen, [
      ["same-origin", "follow"],
      ["include", "manual"],
    ]);
  });

  test("the error for an invalid option names the option without revealing its value", async () => {
    const wrong = [
      { credentials: "secret" },
      { fetch: "secret" },
      { headers: () => ({}) },
      { headers: { a: "secret\nb" } },
      { headers: { Authorization: "secret" }, credential: "b" },
    ];
    for (const options of wrong) {
      const message = new RegExp(`^(?!.*secret).*\`${Object.keys(options)[0]}\``, "s");
      await assert.rejects(Backend.connect({ url: deployment.url, ...options }), { code: "invalid-argument", message });
    }
  });
});
