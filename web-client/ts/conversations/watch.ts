/** The store owner's end of one view in one tab. It reads the view's state, and sends the tab whatever has changed. */
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { createPatch } from "../rules/util/patch.js";
import { reuseUnchanged } from "../rules/util/reuse_unchanged.js";
import { serializeError } from "../wasm/core_errors.js";
import type { ServedConversation, ServedList, ViewChange, ViewQuery } from "./rules/served.js";

type ViewState = ServedConversation | ServedList;

/** Reads the state that a query asks for. A slow read may pass part of the state to `onPartial` first. */
export type ViewReader = (query: ViewQuery, onPartial: (state: ViewState) => void) => Promise<ViewState>;

export class Watch {
  /** The tab's latest query. Once a move has been made, it is replaced by the resulting window. */
  query: ViewQuery;
  readonly #readState: ViewReader;
  readonly #send: (change: ViewChange) => void;
  readonly #reads = new CoalescingTask(() => this.#read());
  #sent: ViewState | undefined;
  /** Whether the tab must get a message even if the state is unchanged: it has asked, or has been told of a failure. */
  #owesMessage = false;
  #isClosed = false;

  constructor(query: ViewQuery, readState: ViewReader, send: (change: ViewChange) => void) {
    this.query = query;
    this.#readState = readState;
    this.#send = (change) => this.#isClosed || send(change);
  }

  /** Reads the view again, and resolves once any change has been sent. Never rejects. */
  refresh(): Promise<void> {
    return this.#reads.run();
  }

  /** Like `refresh`, but first adopts the query unless it is an old one, and always sends a message. */
  update(query: ViewQuery): Promise<void> {
    if (query.serial > this.query.serial) this.query = query;
    this.#owesMessage = true;
    return this.refresh();
  }

  whenIdle(): Promise<unknown> {
    return this.#reads.whenIdle();
  }

  close(): void {
    this.#isClosed = true;
  }

  async #read(): Promise<void> {
    if (this.#isClosed) return;
    const { query } = this;
    const owesMessage = this.#owesMessage;
    this.#owesMessage = false;
    try {
      const state = await this.#readState(query, (partial) => this.#sent ?? this.#publish(partial, 0, true));
      if (this.query === query && query.kind === "conversation" && "window" in state)
        this.query = { ...query, window: state.window, move: "stay" };
      this.#publish(state, query.serial, owesMessage);
    } catch (thrown) {
      this.#owesMessage = true;
      this.#send({ serial: query.serial, failure: serializeError(thrown) });
    }
  }

  #publish(state: ViewState, serial: number, isForced: boolean): void {
    const previous = this.#sent;
    this.#sent = reuseUnchanged(previous, state);
    if (isForced || this.#sent !== previous) this.#send({ serial, patch: createPatch(previous ?? {}, this.#sent) });
  }
}
