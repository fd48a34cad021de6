/**
 * Reads one subscription stream until it ends (Backend API, section 5). `TopicReader` prefers streaming to polling
 * because it delivers new envelopes immediately. Start at `readStream`.
 *
 * There are two kinds of stream. Subscribe runs over a WebSocket, and its topics can be changed by *updates* while it
 * is open. SubscribeStatic runs over an HTTP response body, and must be reopened to add a topic.
 */
import { type CatchupTarget, SubscriptionService } from "./transport/protobuf.js";
import { CallFailure, localStatus } from "./transport/status.js";
import { REOPEN, IDLE_TIMEOUT_DEFAULT_MS, type Stream } from "./transport/stream.js";
import { startTimer } from "../time/timer.js";
import type { ReadAttempt } from "./read_attempt.js";
import { cursorToWire, storedEnvelopeFromWire, topicFromWire, topicToWire } from "./envelopes.js";
import type { Topic } from "./types.js";
import { decode, encode, rpcPath } from "./transport/wire.js";

const { subscribe, subscribeStatic } = SubscriptionService.method;
export const SUBSCRIBE = rpcPath(subscribe);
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
const FIRST_RESPONSE_MS = 20_000;

/** A stream's transport: a WebSocket or a response body. */
export type StreamKind = "socket" | "body";

/**
 * Converts a protobuf `CatchupTarget`. `through` is the topic's newest sequence id when the stream registered it, so a
 * reader that reaches it has caught up.
 */
const targetFromWire = ({ topic, throughSequenceId }: CatchupTarget) => ({
  topic: topicFromWire(topic),
  through: throughSequenceId,
});

/** Returns the kinds of stream that might work on this network and can carry all the subscribed topics, best first. */
export function usableStreams({ connection, subscribedTopics, limits }: ReadAttempt): StreamKind[] {
  if (subscribedTopics.size > limits.maxStreamTopics) return [];
  if (subscribedTopics.size > limits.maxStaticTopics) return connection.isDuplexBlocked ? [] : ["socket"];
  return connection.canUseDuplex ? ["socket", "body"] : ["body"];
}

/**
 * Returns whether streaming currently works, by opening each usable kind of stream in turn and waiting for its first
 * frame.
 */
export async function canStream(attempt: ReadAttempt): Promise<boolean> {
  for (const kind of usableStreams(attempt)) {
    if (attempt.signal.aborted) break;
    const stream = openStream(attempt, kind, attempt.subscribedTopics.receivedPositions().slice(0, 1));
    const first = await stream.next();
    stream.close();
    if ("message" in first || first.end === REOPEN) return true;
  }
  return false;
}

/** Reads one stream until it ends. */
export async function readStream(attempt: ReadAttempt, kind: StreamKind): Promise<void> {
  const { subscribedTopics, signal } = attempt;
  const isSocket = kind === "socket";
  if (isSocket) subscribedTopics.resetForNewStream();
  const stream = openStream(attempt, kind, isSocket ? [] : subscribedTopics.registerAll());
  // The topics of an HTTP stream are fixed by its request, so adding a topic requires a restart.
  const restartIfTopicsAdded = (): void => {
    if (subscribedTopics.hasUnregistered) attempt.restart();
  };
  const update = isSocket ? createUpdateSender(attempt, stream) : restartIfTopicsAdded;
  attempt.onChange = update;
  update();
  const probe = isSocket ? encode(subscribe.input, { request: { case: "ping", value: { nonce: 1n } } }) : undefined;
  let silenceMs = IDLE_TIMEOUT_DEFAULT_MS;
  for (let isFirst = true; ; isFirst = false) {
    await attempt.waitForCapacity();
    const item = await stream.next();
    if (signal.aborted) return;
    if ("end" in item) {
      if (item.end === REOPEN) return;
      throw new CallFailure(item.end);
    }
    const { case: frame, value } = decode(isSocket ? subscribe.output : subscribeStatic.output, item.message).response;
    if (isFirst && frame !== "started")
      throw new CallFailure(localStatus("internal", "the stream did not begin with Started"));
    switch (frame) {
      case "started": {
        silenceMs = value.keepaliveIntervalMs * KEEPALIVES_MISSED_MAX || IDLE_TIMEOUT_DEFAULT_MS;
        stream.setIdleTimeout(isSocket ? Math.min(silenceMs, FIRST_RESPONSE_MS) : silenceMs, probe);
        await attempt.confirmConnected(stream.calls?.routerInstance);
        subscribedTopics.setCatchUpTargets("targets" in value ? value.targets.map(targetFromWire) : []);
        attempt.deliver([], 0);
        break;
      }
      case "applied":
        attempt.onResponse();
        stream.setIdleTimeout(silenceMs, probe);
        subscribedTopics.onUpdateApplied(value.id, value.addedTargets.map(targetFromWire));
        attempt.deliver([], 0);
        update();
        break;
      case "messages":
        attempt.deliver(value.envelopes.map(storedEnvelopeFromWire), item.message.length);
        break;
      case "ping":
        stream.send(encode(subscribe.input, { request: { case: "pong", value: { nonce: value.nonce } } }));
        break;
      case "pong":
        stream.onProbeResponse();
        break;
      default:
    }
  }
}

/**
 * Opens a stream that is closed when the attempt ends. `topics` is used only for an HTTP stream; a WebSocket receives
 * its topics through updates.
 */
function openStream(
  { connection, signal }: ReadAttempt,
  kind: StreamKind,
  topics: readonly { topic: Topic; after: bigint }[],
): Stream {
  const stream =
    kind === "socket"
      ? connection.openDuplex(SUBSCRIBE)
      : connection.openServerStream(
          rpcPath(subscribeStatic),
          encode(subscribeStatic.input, { topics: topics.map(cursorToWire) }),
        );
  if (kind === "body") stream.setIdleTimeout(BODY_START_MS);
  signal.addEventListener("abort", () => stream.close());
  return stream;
}

/**
 * Returns a function that schedules one update containing all pending topic changes, throttled to the deployment's rate
 * limit (API-258).
 */
function createUpdateSender(attempt: ReadAttempt, stream: Stream): () => void {
  const { subscribedTopics, limits, signal } = attempt;
  let sent = 0;
  let isScheduled = false;
  const send = () => {
    isScheduled = false;
    if (signal.aborted) return;
    if (subscribedTopics.size > limits.maxStreamTopics) return attempt.restart();
    const update = subscribedTopics.nextUpdate(limits.maxUpdateAdds, limits.maxUpdateRemoves);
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
