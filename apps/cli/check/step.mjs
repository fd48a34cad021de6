// Defines a step of `conclave check`, and runs it. Start at `runStep`.

/** @import { Diagnosis } from "./diagnosis.mjs" */
/** @import { DeploymentConnection } from "./connection.mjs" */
import { endProgress, showProgress } from "../shared/terminal.mjs";
import { diagnose } from "./diagnosis.mjs";

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {string} [needs] The name of an earlier step that must have passed.
 * @property {number} [waitsSeconds] How long the step deliberately waits. This is added to its timeout.
 * @property {(signal: AbortSignal) => Promise<string>} run Runs the step, and resolves with a description of its
 *   measurements.
 *
 * @typedef {{ step: string } & ({ outcome: "ok" | "skipped", detail: string } | ({ outcome: "failed" } & Diagnosis))}
 *   Result
 */

/** Thrown when a step cannot run on this deployment or with these options. The message says why. */
export class StepSkipped extends Error {}

/** Thrown when a step detects a fault. `diagnose` interprets its `code`. */
export class StepFailure extends Error {
  /** @param {string} code @param {string} message @param {string} [otherUrl] */
  constructor(code, message, otherUrl) {
    super(message);
    this.code = code;
    this.otherUrl = otherUrl;
  }
}

/**
 * Runs a step until it finishes, times out or `interrupted` aborts, and returns its outcome.
 * @param {Step} step
 * @param {DeploymentConnection} connection
 * @param {number} timeoutSeconds
 * @param {AbortSignal} interrupted
 * @returns {Promise<Result>}
 */
export async function runStep({ name: step, waitsSeconds = 0, run }, connection, timeoutSeconds, interrupted) {
  const seconds = timeoutSeconds + waitsSeconds;
  const elapsedMs = startStopwatch();
  const show = () => showProgress(`${step} … ${Math.round(elapsedMs() / 1000)} s (timeout ${seconds} s)`);
  const ticks = setInterval(show, 1000);
  show();
  connection.takeFailedResponses();
  const ended = await withTimeout(seconds, run, interrupted).then(
    (detail) => ({ detail, thrown: undefined }),
    (thrown) => ({ detail: "", thrown: Object(thrown) }),
  );
  clearInterval(ticks);
  endProgress();

  const { detail, thrown } = ended;
  if (interrupted.aborted) return { step, outcome: "skipped", detail: "interrupted" };
  if (thrown instanceof StepSkipped) return { step, outcome: "skipped", detail: thrown.message };
  const diagnosis = diagnose({
    step,
    responses: connection.takeFailedResponses(),
    error: thrown && { code: String(thrown.code), text: connection.formatRedacted(thrown) },
    hasLogin: connection.hasLogin,
    otherUrl: thrown?.otherUrl,
  });
  if (diagnosis === undefined) return { step, outcome: "ok", detail };
  return { step, outcome: "failed", ...diagnosis, seen: connection.formatRedacted(diagnosis.seen) };
}

/**
 * Runs `work` with a timeout, which is enforced even if `work` ignores its signal. The signal also aborts once `work`
 * has settled.
 * @template T
 * @param {number} seconds
 * @param {(signal: AbortSignal) => Promise<T>} work
 * @param {AbortSignal} [interrupted]
 * @returns {Promise<T>}
 */
export function withTimeout(seconds, work, interrupted) {
  const over = new AbortController();
  const signal = interrupted ? AbortSignal.any([over.signal, interrupted]) : over.signal;
  const timer = setTimeout(() => over.abort(new StepFailure("late", `timed out after ${seconds} s`)), seconds * 1000);
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason));
    work(signal).then(resolve, reject);
  }).finally(() => {
    clearTimeout(timer);
    over.abort();
  });
}

/** Returns a function that reports the time elapsed since this call, in whole milliseconds. */
export function startStopwatch() {
  const start = performance.now();
  return () => Math.round(performance.now() - start);
}

/**
 * Runs `work` `count` times in sequence and summarises the timings. The first run is reported separately, because it
 * may have to wake a Durable Object.
 */
export async function measureRepeated(/** @type {number} */ count, /** @type {() => Promise<unknown>} */ work) {
  const times = [];
  while (times.length < count) {
    const elapsedMs = startStopwatch();
    await work();
    times.push(elapsedMs());
  }
  const later = times.slice(1).sort((one, other) => one - other);
  return `first ${times[0]} ms; next ${later.length}: median ${later[later.length >> 1]} ms, slowest ${later.at(-1)} ms`;
}
