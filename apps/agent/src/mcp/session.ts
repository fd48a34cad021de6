/** The state of one MCP server: its endpoint, and the messages that the model has been shown. */
import type { Delivery, Endpoint } from "@conclave/client";
import { AgentError, report } from "../errors.js";

/** Beyond this many, the oldest message must be received again before it can be acknowledged. */
const RECEIVED_MAX = 1_024;

/** The pause before the agent is opened again after a passing failure. */
const REOPEN_MS = 5_000;

export class Session {
  readonly #open: (signal: AbortSignal) => Promise<Endpoint>;
  readonly #closing = new AbortController();
  readonly #received = new Map<string, Delivery>();
  #endpoint: Promise<Endpoint> | undefined;

  /** Starts to open the agent: others can only post to it while it is online. */
  constructor(open: (signal: AbortSignal) => Promise<Endpoint>) {
    this.#open = open;
    void this.endpoint();
  }

  /** Opens the agent again after a failure. The server stays up meanwhile, so that the model sees the error. */
  endpoint(): Promise<Endpoint> {
    if (this.#endpoint === undefined) {
      const ended = (failure: unknown): void => {
        if (this.#closing.signal.aborted) return;
        this.#endpoint = undefined;
        this.#received.clear();
        const { message, retryable } = report(failure);
        console.error(`conclave-agent: ${message}`);
        if (retryable) setTimeout(() => void this.endpoint(), REOPEN_MS).unref();
      };
      this.#endpoint = this.#open(this.#closing.signal);
      this.#endpoint.then((endpoint) => endpoint.closed).then(ended, ended);
    }
    return this.#endpoint;
  }

  /** Notes that the model has been shown these messages. */
  remember(deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) {
      this.#received.delete(delivery.id);
      this.#received.set(delivery.id, delivery);
    }
    for (const id of [...this.#received.keys()].slice(0, -RECEIVED_MAX)) this.#received.delete(id);
  }

  /** @throws {@link AgentError} `not-received`, so that a model cannot drop a message that it has not read. */
  received(id: string): Delivery {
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
      // Expected: the abort above has cancelled the opening.
      () => undefined,
    );
  }
}
