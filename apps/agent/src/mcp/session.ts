/** The state of one MCP server: its endpoint, and the messages that the model has been shown. */
import type { Delivery, Endpoint } from "@conclave/client";
import { AgentError, toErrorReport } from "../errors.js";

/**
 * How many received messages are remembered. Beyond this, the oldest is evicted and must be received again before it
 * can be acknowledged.
 */
const RECEIVED_MAX = 1_024;

/** The delay before the agent is reopened after a transient failure. */
const REOPEN_MS = 5_000;

export class McpSession {
  readonly #open: (signal: AbortSignal) => Promise<Endpoint>;
  readonly #closing = new AbortController();
  readonly #received = new Map<string, Delivery>();
  #endpoint: Promise<Endpoint> | undefined;

  /** Starts opening the agent straight away, because others can only post to it while it is online. */
  constructor(open: (signal: AbortSignal) => Promise<Endpoint>) {
    this.#open = open;
    void this.endpoint();
  }

  /**
   * Returns the endpoint, reopening it if it has failed. The server stays up after a failure so that the model can see
   * the error.
   */
  endpoint(): Promise<Endpoint> {
    if (this.#endpoint === undefined) {
      const onEnded = (failure: unknown): void => {
        if (this.#closing.signal.aborted) return;
        this.#endpoint = undefined;
        this.#received.clear();
        const { message, retryable } = toErrorReport(failure);
        console.error(`conclave-agent: ${message}`);
        if (retryable) setTimeout(() => void this.endpoint(), REOPEN_MS).unref();
      };
      this.#endpoint = this.#open(this.#closing.signal);
      this.#endpoint.then((endpoint) => endpoint.closed).then(onEnded, onEnded);
    }
    return this.#endpoint;
  }

  /** Records that the model has been shown these messages, which allows it to acknowledge them. */
  recordShown(deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) {
      this.#received.delete(delivery.id);
      this.#received.set(delivery.id, delivery);
    }
    for (const id of [...this.#received.keys()].slice(0, -RECEIVED_MAX)) this.#received.delete(id);
  }

  /**
   * Returns the delivery with this id from among those that the model has been shown.
   *
   * @throws {@link AgentError} `not-received` for any other id, so that a model cannot acknowledge a message that it
   *   has not read.
   */
  getShownDelivery(id: string): Delivery {
    const delivery = this.#received.get(id);
    if (delivery === undefined)
      throw new AgentError(
        "not-received",
        `you have not received a message with the id ${id}, so nothing was changed: call receive and use the ids that it returns`,
      );
    return delivery;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#endpoint?.then(
      (endpoint) => endpoint.close(),
      // Expected: the abort above cancelled opening the endpoint.
      () => undefined,
    );
  }
}
