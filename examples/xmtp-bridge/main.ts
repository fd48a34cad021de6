// Serves the API that XMTP's released SDKs expect, in front of a deployment. See docs/xmtp.md.
//
// A call passes through server.ts, then mls_api.ts or identity_api.ts, then backend.ts and grpc_web_client.ts. The
// bridge stores nothing.
import { once } from "node:events";
import { type AddressInfo, isIPv6, type Server } from "node:net";
import { parseArgs } from "node:util";
import { Backend, type Limits } from "./backend.ts";
import { identityApi } from "./identity_api.ts";
import { GrpcWebClient } from "./grpc_web_client.ts";
import { MemoryBudget } from "./memory.ts";
import { mlsApi } from "./mls_api.ts";
import { Servers } from "./server.ts";

const USAGE =
  "node main.ts URL [--host 127.0.0.1] [--grpc-port 5556] [--web-port 5557] [--memory-mib 512] [--behind-proxy]";

try {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      host: { type: "string", default: "127.0.0.1" },
      // The SDKs use these two ports with `env: "local"`.
      "grpc-port": { type: "string", default: "5556" },
      "web-port": { type: "string", default: "5557" },
      "memory-mib": { type: "string", default: "512" },
      "behind-proxy": { type: "boolean", default: false },
    },
  });
  const [url = ""] = positionals;
  const memoryBytes = Number(values["memory-mib"]) * 2 ** 20;
  if (!URL.canParse(url) || !(memoryBytes > 0)) throw new Error(`usage: ${USAGE}`);

  const limits = await readLimits(url);
  const { grpc, web } = new Servers({
    services: { "xmtp.mls.api.v1.MlsApi": mlsApi, "xmtp.identity.api.v1.IdentityApi": identityApi },
    backendFor: (caller) => new Backend(new GrpcWebClient(url, caller), limits),
    memoryBytes,
    isBehindProxy: values["behind-proxy"],
  });
  console.log(`gRPC ${await listen(grpc, values.host, values["grpc-port"])}`);
  console.log(`gRPC-Web ${await listen(web, values.host, values["web-port"])}`);
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exit(1);
}

async function readLimits(url: string): Promise<Limits> {
  const signal = AbortSignal.timeout(60_000);
  const link = new GrpcWebClient(url, {
    headers: {},
    lease: new MemoryBudget(2 ** 20).openLease("127.0.0.1", signal),
    signal,
  });
  const { auth, limits } = await link.call("ConfigurationService/GetConfiguration", {});
  // Giving the bridge its own credential would open the deployment to anyone who can reach the bridge.
  if (auth?.enabled) throw new Error("the deployment requires credentials, which the released SDKs do not send");
  return limits;
}

async function listen(server: Server, host: string, port: string): Promise<string> {
  await once(server.listen(Number(port), host), "listening");
  return `http://${isIPv6(host) ? `[${host}]` : host}:${(server.address() as AddressInfo).port}`;
}
