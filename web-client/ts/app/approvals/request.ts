/** The asker's functions. Each stores or finds the request, and leaves the rest to a `Follower`. */
import { isUser, userIdOf } from "../../rules/users/principal.js";
import { isTime } from "../../rules/content/read.js";
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { tagOf } from "../../rules/util/kinds.js";
import { optionCheck } from "../../rules/util/options.js";
import { Asker } from "./asker.js";
import { APPROVAL_ANSWERS } from "../../rules/approvals/format.js";
import type { StoredApproval } from "../../rules/approvals/inquiry.js";
import { LedgerEntry } from "./ledger.js";
import { type ApprovalResult, resultOf } from "./result.js";
import { parseKey, Subject } from "./subject.js";

const OPEN_MS_DEFAULT = 7 * 86_400_000;

/** What to approve. */
export interface ApprovalOptions {
  /** Names the request for ever, together with the addressee: 1 to 128 characters, such as the id of an order or of a tool call. */
  readonly key: string;
  /** What the person is asked. */
  readonly text: string;
  /** The JSON data that is approved, such as the arguments of a tool. With the text, it may have about 32 KB. */
  readonly input?: unknown;
  /** Files of up to 25 MiB each. A `File` gives its name. */
  readonly files?: readonly Blob[] | undefined;
  /**
   * Nothing is approved after this time: a `Date`, or milliseconds since the epoch. The default is in seven days. The first call with
   * a key sets it, and later calls do not change it.
   */
  readonly expiresAt?: number | Date | undefined;
  /** Stops waiting. A request that is already stored stays open. */
  readonly signal?: AbortSignal | undefined;
}

const checkOptions = /* @__PURE__ */ optionCheck<ApprovalOptions>(
  { key: true, text: true, input: true, files: true, expiresAt: true, signal: true },
  (message) => new ConclaveError("invalid-options", message),
);

/**
 * Asks a user, on every device, or an agent for approval. Resolves when one of them has decided, or when the request has expired.
 *
 * After a restart, call it again with the same key: it resumes, or resolves with the stored result.
 *
 * @example
 * ```ts
 * const { outcome } = await requestApproval(shop, "user:dana@example.org", { key: "order-7", text: "Buy 3 chairs?" });
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `idempotency-conflict` if the key was used with another text, input or file. Also the
 * errors of `attach` and `isRegistered`, the final ones of `send` and `listDevices`, a `ConclaveError` if the endpoint closes, or the signal's reason.
 */
export async function requestApproval(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  options: ApprovalOptions,
): Promise<ApprovalResult> {
  const [entry, stored] = await storeRequest(endpoint, to, options);
  const ended = await abortable(Asker.of(endpoint).follow(entry, stored).ended(), options.signal);
  return resultOf(endpoint, entry, ended) as ApprovalResult;
}

/**
 * Like {@link requestApproval}, but does not wait for a decision. Resolves with `undefined` if the request is open. It is then stored,
 * and the endpoint follows it until it closes. After a restart, call either function again.
 *
 * @throws the errors of {@link requestApproval}.
 */
export async function submitApproval(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  options: ApprovalOptions,
): Promise<ApprovalResult | undefined> {
  const [entry, stored] = await storeRequest(endpoint, to, options);
  const ended = await abortable(Asker.of(endpoint).follow(entry, stored).passed(), options.signal);
  return ended && resultOf(endpoint, entry, ended);
}

/**
 * Returns the stored result of a request, for example to make its receipt again. `undefined` if there is none yet. It sends nothing.
 *
 * @throws {@link client!ConclaveError ConclaveError} for an invalid address or key, or if the endpoint is closed.
 */
export async function findApproval(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  key: string,
): Promise<ApprovalResult | undefined> {
  const entry = await LedgerEntry.of(endpoint, to, parseKey(key));
  const stored = await entry.find();
  return stored && resultOf(endpoint, entry, stored);
}

/**
 * Stores a new request, or finds the same one. It posts nothing.
 *
 * @internal
 */
export async function storeRequest(
  endpoint: Endpoint,
  to: AgentAddress | UserAddress,
  options: ApprovalOptions,
): Promise<[LedgerEntry, StoredApproval]> {
  checkOptions(options);
  const key = parseKey(options?.key);
  const subject = new Subject(options.text, options.input, options.files, { answers: APPROVAL_ANSWERS, key });
  const askedAt = endpoint.now();
  const { expiresAt: given = askedAt + OPEN_MS_DEFAULT, signal } = options;
  const expiresAt = tagOf(given) === "Date" ? Number(given) : given;
  if (!isTime(expiresAt))
    throw new ConclaveError(
      "invalid-options",
      "`expiresAt` is a `Date` before the year 10000, or milliseconds since the epoch",
    );
  signal?.throwIfAborted();
  const entry = await LedgerEntry.of(endpoint, to, key);
  const create = async (): Promise<StoredApproval> => {
    if (expiresAt <= askedAt)
      throw new ConclaveError(
        "invalid-options",
        "`expiresAt` has passed: it is a time in milliseconds, not a duration",
      );
    await requireAddressee(endpoint, to, signal);
    const files = await subject.attach(endpoint, signal);
    return entry.create({ to, key, text: subject.text, input: subject.input, files, askedAt, expiresAt });
  };
  const stored = (await entry.find()) ?? (await create());
  await subject.requireSame(stored);
  return [entry, stored];
}

/** A user may open the app later. But an agent that nobody knows is a mistake in its name. */
async function requireAddressee(endpoint: Endpoint, to: string, signal: AbortSignal | undefined): Promise<void> {
  if (isUser(to)) {
    if (userIdOf(to) === undefined)
      throw new ConclaveError("invalid-address", "a user id is well-formed text of 1 to 256 bytes");
  } else if (!(await endpoint.isRegistered(to as AgentAddress, signal && { signal }))) {
    throw new ConclaveError("unknown-agent", `the Registry does not know ${to}`);
  }
}
