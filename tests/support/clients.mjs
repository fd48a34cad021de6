// Creates clients for a deployment with connect-es, a third-party gRPC-Web implementation.

/** @import { DescService } from "@bufbuild/protobuf" */
/** @import { GrpcWebTransportOptions } from "@connectrpc/connect-node" */
/** @import { Case, Clients } from "./messages.js" */
import { Code, ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-node";
import * as wire from "./wire.mjs";

/**
 * Creates a client for each service. All clients share one transport to `url`.
 * @param {string} url @param {Partial<Extract<GrpcWebTransportOptions, { httpVersion: "1.1" }>>} [options]
 */
export function connect(url, options = {}) {
  const transport = createGrpcWebTransport({ baseUrl: url, httpVersion: "1.1", ...options });
  /** @param {DescService} description */
  const of = (description) => createClient(description, transport);
  const clients = {
    publish: of(wire.PublishService),
    query: of(wire.QueryService),
    subscription: of(wire.SubscriptionService),
    identity: of(wire.IdentityService),
    configuration: of(wire.ConfigurationService),
    notification: of(wire.NotificationService),
    webPush: of(wire.WebPushService),
    attachment: of(wire.AttachmentService),
    health: of(wire.Health),
    registry: of(wire.RegistryService),
    router: of(wire.RouterService),
    operator: of(wire.OperatorService),
  };
  return /** @type {typeof clients & Clients} */ (clients);
}

/** Creates a request queue for a bidirectional stream. A test can push to it and end it. */
export function createRequestQueue() {
  /** @type {{ request: Case }[]} */
  const waiting = [];
  let wake = () => {};
  let isOver = false;
  return {
    /** @param {Case} request */
    push(request) {
      waiting.push({ request });
      wake();
    },
    end() {
      isOver = true;
      wake();
    },
    async *[Symbol.asyncIterator]() {
      for (;;) {
        while (waiting.length > 0) yield waiting.shift();
        if (isOver) return;
        await new Promise((resolve) => {
          wake = () => resolve(undefined);
        });
      }
    },
  };
}

/**
 * Runs `call` and returns its error as a `ConnectError`. Fails if the call succeeds.
 * @param {() => unknown} call
 */
export async function expectFailure(call) {
  try {
    await call();
  } catch (error) {
    return ConnectError.from(error);
  }
  throw new Error("the call succeeded");
}

/**
 * Returns the decoded `PublishError` detail of a failed publish.
 * @param {ConnectError} error
 */
export function publishError(error) {
  const [detail] = error.findDetails(wire.message("xmtp.backend.v1.PublishError"));
  return detail;
}

export { Code };
