/** Takes one post from the outbox to the engine: checks its members, uploads its files, and retries. */
import type { FileStore } from "../files/file_store.js";
import type { FileHttpClient } from "../files/http.js";
import type { SealedFile } from "../files/rules/file_records.js";
import type { RawEvent } from "../owner/raw_events.js";
import { agentNamesIn } from "../rules/addresses.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Address, SentPost } from "../rules/types.js";
import type { Refusal } from "../rules/unsent_posts.js";
import { abortable, linkedController } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { Semaphore } from "../rules/util/semaphore.js";
import type { OwnedStore } from "../store/owned_store.js";
import { type Attempt, type OutboxEntry, retryDelayMs, toRefusal } from "./rules/entries.js";

/** The number of small files that are uploaded at a time, so that their round trips overlap. */
const CONCURRENT_UPLOADS = 4;
/** The size above which files are uploaded one at a time. More would only compete for bandwidth, memory and CPU. */
const SMALL_BYTES_MAX = 1 << 20;
/** The number of steps in which an upload's progress is reported, since each one is a message to every tab. */
const PROGRESS_STEPS = 25;

export interface CourierParts {
  readonly store: OwnedStore;
  readonly files: FileStore;
  /** The client that uploads files, or `undefined` in a service worker, which may be stopped at any moment. */
  readonly http: Pick<FileHttpClient, "put"> | undefined;
  /** Rejects if the device cannot post to a conversation. It may look up members that the store does not know. */
  readonly checkCanPost: (address: Address) => Promise<{ readonly hasStarted: boolean; readonly exists: boolean }>;
}

/** The state that one post's attempts share. */
interface Delivery {
  readonly entry: OutboxEntry;
  readonly signal: AbortSignal;
  readonly report: (attempt: Attempt) => void;
  readonly uploaded: Set<SealedFile>;
  /** Whether the current attempt has been allowed to upload, which spends the sender's budget. */
  hasSpentBudget: boolean;
  failure?: Refusal | undefined;
}

export class Courier {
  readonly #parts: CourierParts;
  readonly #smallUploads = new Semaphore(CONCURRENT_UPLOADS);
  readonly #largeUploads = new Semaphore(1);

  constructor(parts: CourierParts) {
    this.#parts = parts;
  }

  /**
   * Resolves once the engine has stored the post. Repeating this for the same entry is harmless.
   *
   * @throws the error with which the post is refused or, only if the engine has not stored it, the signal's reason.
   */
  async deliver(entry: OutboxEntry, signal: AbortSignal, report: Delivery["report"]): Promise<SentPost> {
    const { store } = this.#parts;
    const delivery: Delivery = { entry, signal, report, uploaded: new Set(), hasSpentBudget: false };
    for (let failures = 0, uploadFailures = 0; ; ) {
      try {
        delivery.hasSpentBudget = false;
        return await this.#attempt(delivery);
      } catch (error) {
        signal.throwIfAborted();
        const before = store.state.connection;
        failures += 1;
        uploadFailures += Number(delivery.hasSpentBudget && before.state === "online");
        const delayMs = retryDelayMs(error, failures, uploadFailures);
        if (delayMs === undefined) throw error;
        // Being offline explains itself.
        delivery.failure = before.state === "offline" ? undefined : toRefusal(error);
        report({ kind: "waiting", failure: delivery.failure });
        // Each certified post makes room in the engine, which takes only so many unfinished ones.
        const isFull = hasCode(error, "certification-unavailable");
        const mayHelp = (event: RawEvent): boolean =>
          event.kind === "post"
            ? isFull && event.address === entry.address && event.stage === "certified"
            : event.kind === "connection" && event.since !== before.since && event.state === "online";
        await this.#waitFor(mayHelp, signal, before.state === "offline" ? undefined : delayMs);
        if (store.state.connection.since !== before.since) failures = uploadFailures = 0;
      }
    }
  }

  async #attempt(delivery: Delivery): Promise<SentPost> {
    const { store, checkCanPost } = this.#parts;
    const { entry, signal, report } = delivery;
    const { address } = entry;
    report({ kind: "checking", failure: delivery.failure });
    const { hasStarted, exists } = await abortable(checkCanPost(address), signal);
    if (!hasStarted || entry.uploads.length > 0) {
      await this.#waitWhileOffline(delivery);
      // The engine would wait for the members' cards and the connection too, but it cannot be stopped from then on.
      if (!exists) await this.#lookUpCards(address, signal);
      await this.#uploadAll(delivery);
      while (!hasStarted && store.state.connection.state !== "online") {
        await this.#waitFor((event) => event.kind === "connection" && event.state !== "connecting", signal);
        await this.#waitWhileOffline(delivery);
      }
      await abortable(checkCanPost(address), signal);
    }
    signal.throwIfAborted();
    return store.call("sendFromOutbox", [address, entry.content, entry.postId]);
  }

  async #lookUpCards(address: Address, signal: AbortSignal): Promise<void> {
    const { store } = this.#parts;
    const lookUp = async (agent: string): Promise<void> => {
      if (agent === store.address || (await store.call("isRegistered", [agent], signal))) return;
      throw new ConclaveError("unknown-agent", `${agent} is not registered`);
    };
    await Promise.all(agentNamesIn(address).map((name) => lookUp(`agent:${name}`)));
  }

  async #uploadAll(delivery: Delivery): Promise<void> {
    const { store, files, http } = this.#parts;
    const { entry, uploaded, report } = delivery;
    const waiting = entry.uploads.filter((file) => !uploaded.has(file));
    if (waiting.length === 0) return;
    if (http === undefined)
      throw new ConclaveError("unavailable", "the post's files wait for a page to upload them", { retryable: true });
    const total = entry.uploads.reduce((sum, { length }) => sum + length, 0);
    const sentBytes = new Map(Array.from(uploaded, (file) => [file, file.length]));
    let reported = -1;
    // If one file fails, stop the others.
    const uploading = linkedController(delivery.signal);
    const { signal } = uploading;
    const upload = async (file: SealedFile): Promise<void> => {
      const onBytes = (bytes: number): void => {
        sentBytes.set(file, bytes);
        const step = Math.floor((PROGRESS_STEPS * [...sentBytes.values()].reduce((sum, one) => sum + one)) / total);
        if (step <= reported || signal.aborted) return;
        reported = step;
        report({ kind: "uploading", fraction: step / PROGRESS_STEPS });
      };
      const authorize = async (): Promise<Record<string, string>> => {
        const headers = await store.call("createUpload", [file.digest, file.length], signal);
        delivery.hasSpentBudget = true;
        onBytes(0);
        return headers;
      };
      const sealed = await files.read(file).catch((cause: unknown) => {
        // The files have their own database, so its `closed` does not mean that the engine has ended.
        throw new ConclaveError("store-unavailable", "a file of the post cannot be read", { cause, retryable: true });
      });
      if (sealed === undefined) throw new ConclaveError("not-found", "a file of the post is no longer on this device");
      await http.put(file.digest, sealed, authorize, { signal, onBytes });
      uploaded.add(file);
      onBytes(file.length);
    };
    const uploads = waiting.map((file) =>
      (file.length > SMALL_BYTES_MAX ? this.#largeUploads : this.#smallUploads).run(signal, () => upload(file)),
    );
    await abortable(Promise.all(uploads), signal).finally(() => uploading.abort());
  }

  async #waitWhileOffline({ signal, report }: Delivery): Promise<void> {
    if (this.#parts.store.state.connection.state !== "offline") return;
    report({ kind: "waiting" });
    await this.#waitFor((event) => event.kind === "connection" && event.state !== "offline", signal);
    report({ kind: "checking" });
  }

  /** Waits until an event satisfies `isDone`, or `timeoutMs` has passed. Throws if the device is retired. */
  async #waitFor(isDone: (event: RawEvent) => boolean, signal: AbortSignal, timeoutMs?: number): Promise<void> {
    const { store } = this.#parts;
    const done = new Deferred();
    const cancelTimer = timeoutMs === undefined ? undefined : store.clock.startTimer(done.resolve, timeoutMs);
    const stop = store.listen((event) => {
      if (event.kind === "unloaded") return;
      if (event.kind === "connection" && event.reason === "retired")
        done.reject(new ConclaveError("device-retired", "this device is retired"));
      else if (isDone(event)) done.resolve();
    });
    await abortable(done.promise, signal).finally(() => {
      stop();
      cancelTimer?.();
    });
  }
}
