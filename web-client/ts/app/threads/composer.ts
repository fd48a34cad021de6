/** Turns what a person sends in one thread into a signed message, or into a plain post where there are none. Start at `Composer.send`. */
import { hashOf } from "../../rules/approvals/check.js";
import type { ThreadName } from "../../rules/content/message.js";
import { readContent } from "../../rules/content/read.js";
import type { Destination, MessagePayload } from "../../rules/delivery/entry.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import { messageKey } from "../../rules/messages/message.js";
import { reachOf } from "../../rules/messages/stored.js";
import { bodyOf, parseContent, plainPost } from "../../rules/threads/outgoing.js";
import { isPlainRow, ownKey } from "../../rules/threads/rows.js";
import type { Row, ThreadAddress } from "../../rules/threads/types.js";
import type { Content } from "../../rules/types.js";
import { kindOf } from "../../rules/users/judgement.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { isBlob } from "../../rules/util/kinds.js";
import { optionCheck } from "../../rules/util/options.js";
import { END_OF_TIME } from "../../rules/util/time.js";
import { Outbox } from "../delivery/outbox.js";
import { ThreadStore } from "../messages/thread_store.js";
import { discardMessage, type Draft, writeMessage } from "../messages/writer.js";
import type { Reading } from "./contents.js";
import { endingOf } from "./ending.js";
import type { Source } from "./source.js";
import type { ThreadSendOptions } from "./types.js";

const checkSend = /* @__PURE__ */ optionCheck<ThreadSendOptions>({
  files: true,
  replyTo: true,
  shown: true,
  signal: true,
  onProgress: true,
});

export class Composer {
  readonly #source: Source;
  readonly #address: ThreadAddress;
  readonly #name: ThreadName | undefined;
  /** The time of a plain post is the key of its row, so no two may have the same. */
  #lastTime = 0;

  constructor(source: Source, address: ThreadAddress, name: ThreadName | undefined) {
    this.#source = source;
    this.#address = address;
    this.#name = name;
  }

  /** `reading` is the thread's latest, from which `shown` or its later rows were made. */
  async send(
    content: string | Content,
    options: ThreadSendOptions,
    shown: readonly Row[],
    reading?: Reading,
  ): Promise<void> {
    checkSend(options);
    const { endpoint, unsent } = this.#source;
    const { replyTo, signal, onProgress } = options;
    if (isBlob(options.files)) throw invalidOptions("`files` is a list, such as `[file]`");
    if (endpoint.state.connection.isRetired) throw new ConclaveError("device-retired", "this device is retired");
    const files = Array.from(options.files ?? []);
    const parts = content === "" && files.length > 0 ? [] : parseContent(content);
    // Only this message waits for its files. Without files nothing is awaited, so messages keep the order of their calls.
    const upload = (file: Blob) => endpoint.attach(file, { signal, onProgress });
    const attached = files.length > 0 ? await Promise.all(files.map(upload)) : [];
    signal?.throwIfAborted();
    const body = bodyOf([...parts, ...attached]);
    const plain = shown.filter(isPlainRow);
    const [address, thread] = [this.#address, this.#name];
    // A question or an answer counts only as a post of its own.
    if (thread === undefined || (!address.startsWith("thread:") && kindOf(readContent(body)) !== "message")) {
      const at = (this.#lastTime = Math.max(endpoint.now(), this.#lastTime + 1));
      const draft = { body, at, shown: plain, replyTo: replyTo && isPlainRow(replyTo) ? replyTo : undefined };
      return this.#post(address as Destination, plainPost(draft, endpoint.address));
    }
    const answered = replyTo?.kind === "post" && !isPlainRow(replyTo) ? replyTo.key : null;
    const { hasHole, ...seen } = seenIn(shown, reading);
    const draft = { thread, body, seen, mixed: plain.length > 0 || hasHole, replyTo: answered };
    return unsent.add(thread.members, (after) => writeMessage(endpoint, draft, { after }));
  }

  async discard({ key, hash, conversation, status }: Row): Promise<void> {
    const [{ endpoint, unsent }, name] = [this.#source, this.#name];
    const message = name && hash === key ? await endpoint.part(ThreadStore).find(await hashOf(name), key) : undefined;
    if (name === undefined || message === undefined)
      return unsent.discard(({ to, content }) => to === this.#address && ownKey(content) === key);
    if (message.origin.kind === "own" && (await discardMessage(endpoint, name, message, status === "failed"))) return;
    // Without its refusal, a message that nobody has would be shown as waiting.
    if (conversation !== undefined)
      await unsent.discard((outgoing) => outgoing.key === messageKey(key) && outgoing.refusal !== undefined);
    throw new ConclaveError("not-found", "a later message names this one, or another device has it");
  }

  #post(to: Destination, payload: MessagePayload): Promise<void> {
    const { endpoint, unsent } = this.#source;
    return unsent.add([to], async (after) => {
      const ended = "the thread has ended, because too many of its devices are retired";
      if ((await endingOf(endpoint, to)).isEnded) throw new ConclaveError("certification-unavailable", ended);
      const key = messageKey(toBase64url(crypto.getRandomValues(new Uint8Array(16))));
      const entry = { to, key, payload, until: END_OF_TIME, payer: endpoint.address };
      await endpoint.part(Outbox).add({ ...entry, audience: "first" }, after);
    });
  }
}

/** The indexes of the messages that were shown. A person who has gone back to old messages has also seen those that she has read. */
function seenIn(shown: readonly Row[], reading: Reading | undefined): Draft["seen"] & { hasHole: boolean } {
  const keys = new Set(shown.map(({ key }) => key));
  const messages = reading?.page.messages.flatMap(({ message }) => (keys.has(message.hash) ? message : [])) ?? [];
  const read = reading?.page.hasNewer ? reading.stored?.read.index : undefined;
  const [first, last] = [messages[0]?.index ?? 0, Math.max(messages.at(-1)?.index ?? -1, read ?? -1)];
  return { first, last, hasHole: reachOf(messages, first) < first };
}
