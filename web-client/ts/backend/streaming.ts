/**
 * Reads one subscription stream until it ends (Backend API, section 5). `TopicReader` prefers streaming to polling
 * because it delivers new envelopes immediately. Start at `readStream`.
 *
 * There are two kinds of stream. Subscribe runs over a WebSocket, and its topics can be changed by *updates* while it
 * is open. SubscribeStatic runs over an HTTP response body, and must be reopened to add a topic.
 */
import { type CatchupTarget, SubscriptionService } from "./transport/protobuf.js";
import { CallFailure, localEnd } from "./transport/status.js";
import { REOPEN, SILENCE_DEFAULT_MS, type Stream } from "./transport/stream.js";
import { startTimer } from "../time/timer.js";
import type { Attempt } from "./attempt.js";
import { cursorToWire, storedOf, topicOf, topicToWire } from "./envelopes.js";
import type { Topic } from "./types.js";
import { decode, encode, pathOf } from "./transport/wire.js";

const { subscribe, subscribeStatic } = SubscriptionService.method;
export const SUBSCRIBE = pathOf(subscribe);
/** The number of missed keepalives after which a stream is considered dead. */
const KEEPALIVES_MISSED_MAX = 3;
/**
 * The timeout for the first frame of a streaming HTTP response. Behind a proxy that buffers whole responses, that frame
 * never arrives.
 */
const BODY_START_MS = 5_000;

/**
 * The maximum silence allowed on a WebSocket until its first update is acknowledged. This detects proxies that forward
 * only the server's messages.
 */
const FIRST_ANSWER_MS = 20_000;

/** A stream's transport: a WebSocket or a response body. */
export type StreamKind = "socket" | "body";

/**
 * Converts a protobuf `CatchupTarget`. `through` is the topic's newest sequence id when the stream registered it, so a
 * reader that reaches it has caught up.
 */
const targetOf = ({ topic, throughSequenceId }: CatchupTarget) => ({
  topic: topicOf(topic),
  through: throughSequenceId,
});

/** Returns the kinds of stream that might work on this network and can carry all the subscribed topics, best first. */
export function usableStreams({ connection, interest, limits }: Attempt): StreamKind[] {
  if (interest.size > limits.maxStreamTopics) return [];
  if (interest.size > limits.maxStaticTopics) return connection.isDuplexBlocked ? [] : ["socket"];
  return connection.canDuplex ? ["socket", "body"] : ["body"];
}

/**
 * Returns whether streaming currently works, by opening each usable kind of stream in turn and waiting for its first
 * frame.
 */
export async function canStream(attempt: Attempt): Promise<boolean> {
  for (const kind of usableStreams(attempt)) {
    if (attempt.signal.aborted) break;
    const stream = open(attempt, kind, attempt.interest.positions().slice(0, 1));
    const first = await stream.next();
    stream.close();
    if ("message" in first || first.end === REOPEN) return true;
  }
  return false;
}

/** Reads one stream until it ends. */
export async function readStream(attempt: Attempt, kind: StreamKind): Promise<void> {
  const { interest, signal } = attempt;
  const isSocket = kind === "socket";
  if (isSocket) interest.begin();
  const stream = open(attempt, kind, isSocket ? [] : interest.registerAll());
  // The topics of an HTTP stream are fixed by its request, so adding a topic requires a restart.
  const restartIfUnread = (): void => {
    if (interest.hasUnread) attempt.restart();
  };
  const update = isSocket ? updateSender(attempt, stream) : restartIfUnread;
  attempt.onChange = update;
  update();
  const probe = isSocket ? encode(subscribe.input, { request: { case: "ping", value: { nonce: 1n } } }) : undefined;
  let silenceMs = SILENCE_DEFAULT_MS;
  for (let isFirst = true; ; isFirst = false) {
    await attempt.room();
    const arrival = await stream.next();
    if (signal.aborted) return;
    if ("end" in arrival) {
      if (arrival.end === REOPEN) return;
      throw new CallFailure(arrival.end);
    }
    const { case: frame, value } = decode(
      isSocket ? subscribe.output : subscribeStatic.output,
      arrival.message,
    ).response;
    if (isFirst && frame !== "started")
      throw new CallFailure(localEnd("internal", "the stream did not begin with Started"));
    switch (frame) {
      case "started": {
        silenceMs = value.keepaliveIntervalMs * KEEPALIVES_MISSED_MAX || SILENCE_DEFAULT_MS;
        stream.expect(isSocket ? Math.min(silenceMs, FIRST_ANSWER_MS) : silenceMs, probe);
        await attempt.confirm(stream.calls?.routerInstance);
        interest.setTargets("targets" in value ? value.targets.map(targetOf) : []);
        attempt.deliver([], 0);
        break;
      }
      case "applied":
        attempt.answered();
        stream.expect(silenceMs, probe);
        interest.applied(value.id, value.addedTargets.map(targetOf));
        attempt.deliver([], 0);
        update();
        break;
      case "messages":
        attempt.deliver(value.envelopes.map(storedOf), arrival.message.length);
        break;
      case "ping":
        stream.send(encode(subscribe.input, { request: { case: "pong", value: { nonce: value.nonce } } }));
        break;
      case "pong":
        stream.probeAnswered();
        break;
      default:
    }
  }
}

/**
 * Opens a stream that is closed when the attempt ends. `topics` is used only for an HTTP stream; a WebSocket receives
 * its topics through updates.
 */
function open(
  { connection, signal }: Attempt,
  kind: StreamKind,
  topics: readonly { topic: Topic; after: bigint }[],
): Stream {
  const stream =
    kind === "socket"
      ? connection.openDuplex(SUBSCRIBE)
      : connection.open(pathOf(subscribeStatic), encode(subscribeStatic.input, { topics: topics.map(cursorToWire) }));
  if (kind === "body") stream.expect(BODY_START_MS);
  signal.addEventListener("abort", () => stream.close());
  return stream;
}

/**
 * Returns a function that schedules one update containing all pending topic changes, throttled to the deployment's rate
 * limit (API-258).
 */
function updateSender(attempt: Attempt, stream: Stream): () => void {
  const { interest, limits, signal } = attempt;
  let sent = 0;
  let isScheduled = false;
  const send = () => {
    isScheduled = false;
    if (signal.aborted) return;
    if (interest.size > limits.maxStreamTopics) return attempt.restart();
    const update = interest.nextUpdate(limits.maxUpdateAdds, limits.maxUpdateRemoves);
    if (update === undefined) return;
    sent += 1;
    const value = { id: update.id, adds: update.adds.map(cursorToWire), removes: update.removes.map(topicToWire) };
    stream.send(encode(subscribe.input, { request: { case: "update", value } }));
  };
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    // Use a microtask while the burst limit allows it, because browsers throttle timers in hidden pages.
    if (sent < limits.maxUpdateBurst / 2) queueMicrotask(send);
    else startTimer(send, Math.ceil(1_000 / limits.maxUpdateFramesPerSecond));
  };
}
