// Tests how the Worker handles configuration variables in the form that wrangler passes them. Validation of the values
// is tested in crates/operations.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { emulatorUrl, startEmulator } from "../support/emulator.mjs";
import { AS_OPERATOR, OPERATOR } from "../support/operator.mjs";
import { frame, grpcStatus, request } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";
import { contractServices } from "../support/wire.mjs";

const UNAVAILABLE = 14;
const NAME = { CONCLAVE_IDENTIFIER: "configured" };

const serve = async (variables, use) => {
  const emulator = startEmulator({ variables });
  try {
    await use(await emulatorUrl(emulator));
  } finally {
    await emulator.dispose();
  }
};

describe("configuration variables", () => {
  test("configuration variables accept unquoted numbers and booleans", () =>
    serve(
      {
        ...NAME,
        ...OPERATOR,
        CONCLAVE_SHARDS: 3,
        CONCLAVE_MAX_QUERY_LIMIT: 777,
        CONCLAVE_MLS_COMMIT_LOG_ENABLED: false,
      },
      async (url) => {
        const client = connect(url);
        const { limits, mls } = await client.configuration.getConfiguration({});
        assert.equal(limits.maxQueryLimit, 777);
        assert.equal(mls.commitLogEnabled, false);
        assert.equal((await client.operator.getStatus({}, AS_OPERATOR)).shardCount, 3);
      },
    ));

  // API-281
  test("every call fails with UNAVAILABLE when a configuration variable is invalid", () =>
    serve({ ...NAME, CONCLAVE_SHARDS: [16] }, async (url) => {
      const contract = contractServices.flatMap(({ typeName, methods }) =>
        methods.map(({ name }) => `/${typeName}/${name}`),
      );
      for (const path of [
        ...contract,
        "/grpc.health.v1.Health/Check",
        "/conclave.registry.v1.RegistryService/Register",
      ]) {
        const headers = { "content-type": "application/grpc-web" };
        const answer = await request(url, path, { headers, body: frame(Buffer.alloc(0)) });
        assert.equal(grpcStatus(answer), UNAVAILABLE, path);
      }
    }));
});

// CONF-095
test("a plain-HTTP chain URL and a public host without authentication each log one warning", async (t) => {
  const variables = {
    CONCLAVE_CHAIN_5_RPC_URL: "http://127.0.0.1:1",
    CONCLAVE_REQUEST_LOGGER: "true",
    CONCLAVE_ALLOW_ANONYMOUS: "true",
  };
  const deployment = await Deployment.start({ shards: 1, variables });
  t.after(() => deployment.stop());
  const warnings = () => [...deployment.log.matchAll(/warning: (CONCLAVE_\w+)/g)].map(([, name]) => name);
  const warningsAfterCall = async (host) => {
    const { headers } = await request(deployment.url, "/xmtp.backend.v1.ConfigurationService/GetConfiguration", {
      headers: { "content-type": "application/grpc-web", host },
      body: frame(Buffer.alloc(0)),
    });
    await until("the log line of the call", () => deployment.log.includes(headers["x-request-id"]));
    return warnings();
  };
  assert.ok(!(await warningsAfterCall("localhost")).includes("CONCLAVE_AUTH_ENABLED"));
  await warningsAfterCall("talk.example");
  await until("both warnings", () => warnings().length >= 2);
  assert.deepEqual(await warningsAfterCall("other.example"), ["CONCLAVE_CHAIN_5_RPC_URL", "CONCLAVE_AUTH_ENABLED"]);
});
