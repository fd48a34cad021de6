/** Lazily constructed singletons, one set for each endpoint. `app/` keeps its state in them, such as the outbox. See `Endpoint.part`. */

/** A part that sends in the background. */
interface Sender {
  /** Resolves when the part has given the endpoint every post that it can give now. Never rejects. */
  flush(): Promise<unknown>;
}

/** @internal */
export class Parts<Owner> {
  readonly #owner: Owner;
  readonly #byClass = new Map<unknown, Partial<Sender>>();

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  get<T extends object>(Part: new (owner: Owner) => T): T {
    if (!this.#byClass.has(Part)) this.#byClass.set(Part, new Part(this.#owner));
    return this.#byClass.get(Part) as T;
  }

  /** Waits for every part that is a {@link Sender}. */
  flush(): Promise<unknown> {
    return Promise.all([...this.#byClass.values()].map(async (part) => part.flush?.()));
  }
}
