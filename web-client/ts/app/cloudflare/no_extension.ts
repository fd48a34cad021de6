/**
 * Up to 0.4, every `AgentObject` could ask for approvals. If an app upgrades and keeps that base class, its object would acknowledge
 * decisions that nobody counts, and an erasure would miss its receipts.
 *
 * An *extension* is the work that a subclass adds, and this is the one of a plain `AgentObject`. It adds no work, but refuses to open such
 * an object. Its posts wait, and nothing is lost.
 */
import type { ObjectStorage } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import type { AgentExtension, OpenExtension } from "./extension.js";

/** The stored names that show that the object has asked for an approval: a key of its storage, and a key prefix in `Endpoint.values`. */
const RECEIPTS_KEY = "conclave.receipts";
const REQUESTS_PREFIX = "approvals/asked/";

const NO_WORK: OpenExtension = {
  start: () => undefined,
  handlerFor: () => undefined,
  queue: { handleAll: async () => undefined, arrival: () => new Promise(() => undefined), dueAt: async () => Infinity },
  upkeep: { dueAt: () => Infinity, slice: async () => undefined },
  waitingSince: async () => Infinity,
  erase: (_, eraseRest) => eraseRest({ clear: async () => undefined, knowsUser: () => false }),
};

export const noExtension = ({ kv }: ObjectStorage): AgentExtension => ({
  async open({ endpoint }) {
    const hasAsked =
      kv.get(RECEIPTS_KEY) !== undefined || !(await endpoint.values.scan(REQUESTS_PREFIX, "").next()).done;
    if (!hasAsked) return NO_WORK;
    throw new ConclaveError(
      "wrong-store",
      'this object has stored approvals: let its class extend `ApprovalAgent` of "@conclave/approvals/cloudflare"',
    );
  },
  dueAt: () => Infinity,
  runDue: () => undefined,
  health: () => ({}),
});
