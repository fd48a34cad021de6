/**
 * Detects a tab that holds a store's lock but has stopped running. WebKit suspends a hidden tab without any event, and
 * the tab keeps its locks. The tabs that wait for the lock therefore ping its holder.
 *
 * The holder answers from a message handler, which browsers do not throttle as they do timers. A waiting tab counts
 * unanswered pings instead of measuring time, so its own suspension never looks like the holder's.
 */
import { whenAborted } from "../../rules/util/abort.js";
import { whenSettled } from "../../rules/util/when_settled.js";

export const PING_INTERVAL_MS = 2_000;

/** The number of unanswered pings after which a tab first takes a lock. */
export const MISSED_PINGS_MAX = 3;

/**
 * How often this page or worker has taken each lock from a silent holder. A busy holder is silent too, so each takeover
 * doubles the wait before the next. Two busy tabs would otherwise take the store from each other for ever.
 */
const takeovers = new Map<string, number>();

/** Restores the shortest wait. Call it when the user returns to the page, as the tab just left may be suspended. */
export const resetTakeoverBackoff = (): void => takeovers.clear();

/**
 * Answers each ping for `lock` once `confirm` has settled, until `signal` aborts. `confirm` must wait for the browser
 * at least occasionally, because a page that Chromium has frozen still handles messages, but nothing else.
 */
export function answerPings(lock: string, signal: AbortSignal, confirm: () => Promise<unknown>): void {
  const answer = (): void => void whenSettled(confirm()).then(() => signal.aborted || channel.postMessage(false));
  const channel = openChannel(lock, signal, (isPing) => isPing && answer());
  // Other tabs may be about to give up on the previous holder.
  answer();
}

/**
 * Pings the holder of `lock` until `signal` aborts. If the holder is silent, waits for `whenUsable`, and then calls
 * `takeOver` unless it has answered meanwhile. `takeOver` must abort the signal.
 */
export function watchHolder(
  lock: string,
  signal: AbortSignal,
  whenUsable: () => Promise<unknown>,
  takeOver: () => void,
): void {
  let missed = 0;
  let probe: Promise<void> | undefined;
  const channel = openChannel(lock, signal, (isPing) => isPing || (missed = 0));
  const takeoverCount = (): number => takeovers.get(lock) ?? 0;
  const isSilent = (): boolean => !signal.aborted && missed > MISSED_PINGS_MAX * 2 ** takeoverCount();
  const onUsable = (): void => {
    probe = undefined;
    if (!isSilent()) return;
    takeovers.set(lock, takeoverCount() + 1);
    takeOver();
  };
  const ping = (): void => {
    missed += 1;
    if (isSilent()) probe ??= whenUsable().then(onUsable);
    channel.postMessage(true);
  };
  const timer = setInterval(ping, PING_INTERVAL_MS);
  void whenAborted(signal).then(() => clearInterval(timer));
  ping();
}

function openChannel(lock: string, signal: AbortSignal, onMessage: (isPing: boolean) => unknown): BroadcastChannel {
  const channel = new BroadcastChannel(lock);
  channel.onmessage = ({ data }) => onMessage(data === true);
  void whenAborted(signal).then(() => channel.close());
  return channel;
}
