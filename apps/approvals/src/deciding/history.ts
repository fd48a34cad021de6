/**
 * A new device has none of its user's ended approvals. This file copies them from the app's history route into the device's store, one page
 * at a time. Start at `#readPage`.
 *
 * The route is not trusted. Each entry is verified, and no answer removes anything from the store.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import {
  abortable,
  CoalescingTask,
  errorFields,
  type ExtendedEndpoint,
  hasCode,
  readBody,
} from "@conclave/client/extension";
import type { ReceivedRequests } from "./received_requests.js";
import { cursorAt, type HistoryPage, PAGE_BYTES_MAX, parseHistoryPage } from "./rules/history_page.js";

/** How long one page may take. */
const PAGE_LIMIT = { ms: 30_000, late: () => new Error("no answer within 30 seconds") };

/** How far the pages have been read. The cursor is not stored: the route can get older entries, for example from a backup. */
type Position = { readonly at: "start" | "end" } | { readonly at: "cursor"; readonly after: string };

/** What a list shows of its history. */
export interface HistoryState {
  /** Whether the first page has neither arrived nor failed. */
  readonly isLoading: boolean;
  readonly hasOlder: boolean;
  readonly error: ConclaveError | undefined;
}

export class History {
  readonly #endpoint: ExtendedEndpoint;
  readonly #receivedRequests: ReceivedRequests;
  readonly #url: URL;
  readonly #askers: readonly AgentAddress[];
  readonly #closed: AbortSignal;
  readonly #onChange: () => void;
  readonly #older = new CoalescingTask(() => this.#readOlder());
  /** The hashes of the outcomes that the pages so far had. */
  readonly #seen = new Set<string>();
  #position: Position = { at: "start" };
  #first: Promise<void> | undefined;
  /** Why the page at `#position` could not be read. */
  #failure: ConclaveError | undefined;
  /** The first entry that was refused. */
  #refusal: ConclaveError | undefined;

  /** `onChange` is called when `state` may have changed. */
  constructor(
    endpoint: ExtendedEndpoint,
    receivedRequests: ReceivedRequests,
    url: URL,
    askers: readonly AgentAddress[],
    closed: AbortSignal,
    onChange: () => void,
  ) {
    this.#endpoint = endpoint;
    this.#receivedRequests = receivedRequests;
    this.#url = url;
    this.#askers = askers;
    this.#closed = closed;
    this.#onChange = onChange;
  }

  get state(): HistoryState {
    const { at } = this.#position;
    const isFine = this.#failure === undefined;
    return {
      isLoading: isFine && at === "start",
      hasOlder: isFine && at === "cursor",
      error: this.#failure ?? this.#refusal,
    };
  }

  /** Reads the first page, unless that has been tried. Like the other methods, it never rejects. */
  start(): Promise<void> {
    return (this.#first ??= this.#older.run());
  }

  /** Reads the next page, or the one that has failed. */
  loadOlder(): Promise<void> {
    return this.#first === undefined ? this.start() : this.#older.run();
  }

  /** Call it when the network is back. */
  retry(): void {
    if (this.#failure?.retryable) void this.#older.run();
  }

  /** Reads the page with the request of this time, which may have ended since that page was read. */
  async loadAt(askedAt: number): Promise<void> {
    await this.#readPage(cursorAt(askedAt)).catch(this.#endpoint.log.onFailure("reading the history"));
  }

  async #readOlder(): Promise<void> {
    const position = this.#position;
    if (position.at === "end") return;
    try {
      const { outcomes, next } = await this.#readPage(position.at === "cursor" ? position.after : undefined);
      const isNew = outcomes.some((hash) => !this.#seen.has(hash));
      for (const hash of outcomes) this.#seen.add(hash);
      // Only valid receipts lead to another page, so no chain of cursors is endless.
      this.#position = next !== null && isNew ? { at: "cursor", after: next } : { at: "end" };
      if (next !== null && !isNew)
        this.#refuse(new ConclaveError("invalid-file", "a page of the history has a cursor, but no new receipt"));
      this.#failure = undefined;
    } catch (cause) {
      this.#endpoint.log.failed("reading the history", cause);
      this.#failure =
        cause instanceof ConclaveError ? cause : new ConclaveError("unknown", "the history cannot be read", { cause });
    }
    this.#onChange();
  }

  /** Stores a page's valid entries, and returns the hashes of their outcomes. */
  async #readPage(after: string | undefined): Promise<{ outcomes: string[]; next: string | null }> {
    const { entries, next } = await this.#fetch(after);
    const outcomes = [] as string[];
    for (const entry of entries) {
      try {
        outcomes.push(await this.#receivedRequests.takeEntry(entry, this.#askers));
      } catch (thrown) {
        // The second code is that of a record that is too large for the store.
        if (!hasCode(thrown, "invalid-file", "invalid-options")) throw thrown;
        this.#refuse(thrown);
      }
    }
    return { outcomes, next };
  }

  #refuse(error: ConclaveError): void {
    this.#endpoint.log.warn("part of the history refused", errorFields(error));
    this.#refusal ??= error;
    this.#onChange();
  }

  #fetch(after: string | undefined): Promise<HistoryPage> {
    const url = new URL(this.#url);
    if (after !== undefined) url.searchParams.set("after", after);
    const read = async (signal: AbortSignal): Promise<HistoryPage> => {
      const { status, body } = await this.#endpoint.appRoutes.get(url, signal);
      const bytes = await readBody(body, PAGE_BYTES_MAX);
      if (bytes !== undefined) return parseHistoryPage(status, await bytes.text());
      throw new ConclaveError("too-large", `a page of the history has more than ${PAGE_BYTES_MAX} bytes`);
    };
    return this.#endpoint.clock
      .withDeadline(PAGE_LIMIT, this.#closed, (signal) => abortable(read(signal), signal))
      .catch((cause: unknown) => {
        if (cause instanceof ConclaveError) throw cause;
        throw new ConclaveError("network-unavailable", `${url.host} has not sent the history`, {
          cause,
          retryable: true,
        });
      });
  }
}
