// Defines a step of `conclave check`, and runs it. Start at `runStep`.

/** @import { Diagnosis } from "./diagnosis.mjs" */
/** @import { Link } from "./link.mjs" */
import { endProgress, progress } from "../shared/terminal.mjs";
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
export class Skip extends Error {}

/** Thrown when a step detects a fault. `diagnose` interprets its `code`. */
export class Fault extends Error {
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
 * @param {Link} link
 * @param {number} timeoutSeconds
 * @param {AbortSignal} interrupted
 * @returns {Promise<Result>}
 */
export async function runStep({ name: step, waitsSeconds = 0, run }, link, timeoutSeconds, interrupted) {
  const seconds = timeoutSeconds + waitsSeconds;
  const elapsedMs = stopwatch();
  const show = () => progress(`${step} … ${Math.round(elapsedMs() / 1000)} s (timeout ${seconds} s)`);
  const ticks = setInterval(show, 1000);
  show();
  link.takeAnswers();
  const ended = await within(seconds, run, interrupted).then(
    (detail) => ({ detail, thrown: undefined }),
    (thrown) => ({ detail: "", thrown: Object(thrown) }),
  );
  clearInterval(ticks);
  endProgress();

  const { detail, thrown } = ended;
  if (interrupted.aborted) return { step, outcome: "skipped", detail: "interrupted" };
  if (thrown instanceof Skip) return { step, outcome: "skipped", detail: thrown.message };
  const diagnosis = diagnose({
    step,
    answers: link.takeAnswers(),
    error: thrown && { code: String(thrown.code), text: link.printable(thrown) },
    hasLogin: link.hasLogin,
    otherUrl: thrown?.otherUrl,
  });
  if (diagnosis === undefined) return { step, outcome: "ok", detail };
  return { step, outcome: "failed", ...diagnosis, seen: link.printable(diagnosis.seen) };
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
export function within(seconds, work, interrupted) {
  const over = new AbortController();
  const signal = interrupted ? AbortSignal.any([over.signal, interrupted]) : over.signal;
  const timer = setTimeout(() => over.abort(new Fault("late", `timed out after ${seconds} s`)), seconds * 1000);
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason));
    work(signal).then(resolve, reject);
  }).finally(() => {
    clearTimeout(timer);
    over.abort();
  });
}

/** Returns a function that reports the time elapsed since this call, in whole milliseconds. */
export function stopwatch() {
  const start = performance.now();
  return () => Math.round(performance.now() - start);
}

/**
 * Runs `work` `count` times in sequence and summarises the timings. The first run is reported separately, because it
 * may have to wake a Durable Object.
 */
export async function repeat(/** @type {number} */ count, /** @type {() => Promise<unknown>} */ work) {
  const times = [];
  while (times.length < count) {
    const elapsedMs = stopwatch();
    await work();
    times.push(elapsedMs());
  }
  const later = times.slice(1).sort((one, other) => one - other);
  return `first ${times[0]} ms; next ${later.length}: median ${later[later.length >> 1]} ms, slowest ${later.at(-1)} ms`;
}
