// Errors that are shown without a stack trace, and retry logic for the transient ones.

import { setTimeout } from "node:timers/promises";
import { cleartextProblem } from "./cleartext.mjs";
import { describeError, printableAddress } from "./foreign_error.mjs";
import { logger } from "./log.mjs";
import { readAtMost } from "./read_at_most.mjs";

/**
 * The backoff delays between attempts of a request, in milliseconds. Their total is long enough to outlast a restart of
 * the deployment.
 */
const RETRY_DELAYS_MS = [250, 1_000, 2_000, 4_000, 8_000];

/** The timeout for one request, in milliseconds. Node's `fetch` has its own limit of 300 seconds. */
const REQUEST_DEADLINE_MS = 200_000;

export const MIB = 1 << 20;

/** The default limit on a response. The largest genuine one is a page of a backup, which is under 8 MiB. */
export const RESPONSE_BYTES_MAX = 16 * MIB;

/** A failure whose message tells the user what is wrong. */
export class Failure extends Error {}

/** A transient failure, which is worth retrying. */
export class TemporaryFailure extends Failure {}

/** A failure caused by an invalid command line. */
export class UsageFailure extends Failure {}

/** A failure caused by a file or response, described by `source`, that exceeds its limit. */
export class TooLargeFailure extends Failure {
  /** @param {string} source @param {number} bytesMax @param {string} advice */
  constructor(source, bytesMax, advice) {
    super(`${source} is larger than the limit of ${bytesMax / MIB} MiB; ${advice}`);
  }
}

/**
 * Returns a printable message for any thrown value. For anything other than a `Failure`, it describes the innermost
 * cause, with advice added and secrets redacted.
 */
export function errorMessage(/** @type {unknown} */ error) {
  return error instanceof Failure ? error.message : describeError(error, [process.env.CONCLAVE_OPERATOR_TOKEN]);
}

/**
 * Runs `attempt`, retrying with backoff a limited number of times if it throws a `TemporaryFailure`.
 * @type {<T>(attempt: () => Promise<T>) => Promise<T>}
 */
export async function withRetries(attempt) {
  for (const delay of RETRY_DELAYS_MS) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof TemporaryFailure)) throw error;
      logger.debug?.(`conclave retrying delay=${delay}ms reason=${JSON.stringify(error.message)}`);
      await setTimeout(delay);
    }
  }
  return attempt();
}

/**
 * Sends a request and reads the whole response, or throws if it exceeds `bytesMax`. Does not follow redirects, which
 * could send a backup to another server.
 */
export async function fetchWholeResponse(/** @type {Request} */ request, bytesMax = RESPONSE_BYTES_MAX) {
  const { origin, pathname } = new URL(request.url);
  try {
    const response = await fetch(request, { redirect: "manual", signal: AbortSignal.timeout(REQUEST_DEADLINE_MS) });
    logger.debug?.(`conclave HTTP response path=${pathname} status=${response.status}`);
    const body = await readAtMost(response.body, bytesMax);
    if (body !== undefined) return { status: response.status, headers: response.headers, body };
  } catch (error) {
    throw new TemporaryFailure(`cannot reach ${origin}: ${errorMessage(error)}`);
  }
  throw new TooLargeFailure(`the response for ${origin}${pathname}`, bytesMax, "check what is served at that address");
}

/** Creates the error for an HTTP status: a `TemporaryFailure` for 429 and 5xx, and a plain `Failure` otherwise. */
export function httpFailure(/** @type {number} */ status, /** @type {string} */ message) {
  return status === 429 || status >= 500 ? new TemporaryFailure(message) : new Failure(message);
}

/**
 * Parses the address of a server that will receive secrets, and throws if it is invalid or insecure. `source` tells the
 * error message where the address came from.
 */
export function parseSecureUrl(/** @type {string} */ text, /** @type {string} */ source) {
  const problem = URL.canParse(text) ? cleartextProblem(new URL(text)) : "must start with https://";
  if (problem !== undefined) throw new UsageFailure(`${source} ${problem}; got "${printableAddress(text)}"`);
  return new URL(text);
}
