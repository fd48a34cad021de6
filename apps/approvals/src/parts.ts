/**
 * What runs for an endpoint must not depend on which function an app calls first. So one function, `buildApprovalParts`, builds all
 * parts of this package, and passes each what it needs. Only public functions call `approvalPartsOf`.
 */
import type { Endpoint } from "@conclave/client";
import { type Fields, partsOf } from "@conclave/client/extension";
import { Asker, type AskerParts } from "./asking/asker.js";
import type { ReceiptKeeper } from "./asking/receipt_keeper.js";
import { statementSource } from "./asking/sending.js";
import { SentRequests } from "./asking/sent_requests.js";
import { FormerAskers } from "./deciding/former_askers.js";
import { Lists } from "./deciding/lists.js";
import { ReceivedRequests } from "./deciding/received_requests.js";
import type { ReceiverParts } from "./deciding/request_receiver.js";
import type { Budget } from "./delivery/device_queue.js";
import { Outbox } from "./delivery/outbox.js";
import { APPROVAL_LIMITS, type ApprovalLimits } from "./delivery/rules/limits.js";

/** What a Durable Object adds to an asker. */
export interface ObjectHosting {
  readonly keeper?: ReceiptKeeper;
  readonly budget?: Budget;
  /** Only a simulation passes others. */
  readonly limits?: ApprovalLimits | undefined;
  /** Gets what the app should know, such as a user whom no request reaches. The failed work is retried. Without it, only the log does. */
  readonly onError?: (error: unknown, ids?: Fields) => void;
}

/** The parts of one endpoint: those that ask, and those that decide. */
export interface ApprovalParts extends AskerParts, ReceiverParts {
  readonly asker: Asker;
  readonly formerAskers: FormerAskers;
  readonly lists: Lists;
  /** Starts the background work, which stops when the endpoint ends. Call it once. */
  start(): void;
}

const built = /* @__PURE__ */ new WeakMap<Endpoint, ApprovalParts>();

/** Call it before anything else uses the endpoint for approvals. */
export function buildApprovalParts(given: Endpoint, hosting: ObjectHosting): ApprovalParts {
  const { keeper, budget, onError, limits = APPROVAL_LIMITS } = hosting;
  const { endpoint, directory, reader, writer, signOut } = partsOf(given);
  const client = { endpoint, directory, reader, writer };

  const sentRequests = new SentRequests(endpoint, limits, keeper, budget);
  const outbox: Outbox = new Outbox({
    ...client,
    limits,
    budget,
    statements: statementSource(endpoint, sentRequests, (device) => asker.expectAnswerFrom(device)),
    report: onError ?? ((error, ids) => endpoint.log.failed("delivery", error, ids)),
  });
  const asker = new Asker({ ...client, limits, sentRequests, outbox }, onError);

  const formerAskers = new FormerAskers(endpoint);
  const receivedRequests = new ReceivedRequests(endpoint, writer, formerAskers);
  const lists = new Lists({ ...client, receivedRequests });

  const start = (): void => {
    for (const part of [sentRequests, outbox, asker, formerAskers]) part.start();
    signOut.alsoWaitFor((signal) => receivedRequests.untilSent(signal));
  };
  const parts = { ...client, limits, sentRequests, outbox, asker, formerAskers, receivedRequests, lists, start };
  built.set(endpoint, parts);
  return parts;
}

/** Returns an endpoint's parts. It builds and starts them if nobody has. */
export function approvalPartsOf(endpoint: Endpoint): ApprovalParts {
  const known = built.get(endpoint);
  if (known !== undefined) return known;
  const parts = buildApprovalParts(endpoint, {});
  parts.start();
  return parts;
}

/**
 * Resumes an endpoint's open approvals after a restart: it reads the decisions, signs the outcomes, and sends new devices their
 * requests, until the endpoint closes. Every function of this package does so too. Call this one if your program may call none of them,
 * and call it before `serve` or `retireDevice`. Safe to repeat.
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options` if the argument is no endpoint.
 */
export function startApprovals(endpoint: Endpoint): void {
  approvalPartsOf(endpoint);
}
