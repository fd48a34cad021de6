/**
 * A subscriber wants new envelopes at once, so `TopicReader` prefers a stream to polling. This reads one stream until it ends (Backend API,
 * section 5). Start at `readStream`.
 *
 * There are two kinds. Subscribe runs over a WebSocket, and *updates* change its topics while it is open. SubscribeStatic runs over a
 * response body, and must be opened again for a new topic.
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
/** A stream is given up after this many missing keepalives. */
const KEEPALIVES_MISSED_MAX = 3;
/** Milliseconds to wait for the first frame of a body. A proxy that buffers whole responses never sends it. */
const BODY_START_MS = 5_000;

/** Milliseconds of silence allowed until a socket's first update is answered. A proxy may pass on only the server's messages. */
const FIRST_ANSWER_MS = 20_000;

/** A stream's transport: a WebSocket or a response body. */
export type StreamKind = "socket" | "body";

/** `through` is the newest sequence id of a topic when the stream registered it. A reader that reaches it has caught up. */
const targetOf = ({ topic, throughSequenceId }: CatchupTarget) => ({
  topic: topicOf(topic),
  through: throughSequenceId,
});

/** The kinds of stream that may get through and can carry all topics, best first. */
export function usableStreams({ connection, interest, limits }: Attempt): StreamKind[] {
  if (interest.size > limits.maxStreamTopics) return [];
  if (interest.size > limits.maxStaticTopics) return connection.isDuplexBlocked ? [] : ["socket"];
  return connection.canDuplex ? ["socket", "body"] : ["body"];
}

/** Whether a stream gets through now. Opens each usable kind in turn and waits for its first frame. */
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
  // A body's topics are fixed by its request.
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

/** Opens a stream that closes with the attempt. Only a body uses `topics`; a socket learns its topics from updates. */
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

/** Returns a function that schedules an update with all changes to the topics, within the deployment's rate (API-258). */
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
    // Avoid a timer where the rate allows it: hidden pages run timers late.
    if (sent < limits.maxUpdateBurst / 2) queueMicrotask(send);
    else startTimer(send, Math.ceil(1_000 / limits.maxUpdateFramesPerSecond));
  };
}
