// Limits the bytes that connections and calls keep in the bridge, so that one caller cannot crowd out the others.
import { isIPv4 } from "node:net";
import { Code, Status } from "./grpc.ts";

/** Lends bytes to networks. A network gets more only while it has less than is still free, so it gets half at most. */
export class Memory {
  #free: number;
  readonly #lent = new Map<string, number>();

  constructor(bytes: number) {
    this.#free = bytes;
  }

  /** Opens a loan for the network of `address`. It is repaid when `ended` aborts. */
  lend(address: string, ended: AbortSignal): Loan {
    const network = networkOf(address);
    return new Loan((bytes) => this.#change(network, bytes), ended);
  }

  #change(network: string, bytes: number): void {
    const lent = (this.#lent.get(network) ?? 0) + bytes;
    if (bytes > 0 && lent > this.#free - bytes) {
      throw new Status(Code.resourceExhausted, "this address uses its whole quota of the bridge's memory");
    }
    this.#free -= bytes;
    if (lent === 0) this.#lent.delete(network);
    else this.#lent.set(network, lent);
  }
}

/** The bytes of one connection, call or stream. */
export class Loan {
  readonly #change: (bytes: number) => void;
  readonly #ended: AbortSignal;
  #bytes = 0;

  constructor(change: (bytes: number) => void, ended: AbortSignal) {
    this.#change = change;
    this.#ended = ended;
    ended.addEventListener("abort", () => this.repay(), { once: true });
  }

  /** Throws RESOURCE_EXHAUSTED if the network may not have `bytes` more. */
  take(bytes: number): void {
    this.#ended.throwIfAborted();
    this.#change(bytes);
    this.#bytes += bytes;
  }

  repay(): void {
    this.#change(-this.#bytes);
    this.#bytes = 0;
  }

  /** Opens a second loan of the same call, which can be repaid earlier. */
  another(): Loan {
    return new Loan(this.#change, this.#ended);
  }
}

/** An IPv4 address, or the first 48 bits of an IPv6 address: one customer often owns all of those. */
export function networkOf(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)/i, "");
  if (isIPv4(plain)) return plain;
  const [head = [], tail = []] = address.split("::").map((half) => half.split(":").filter((group) => group !== ""));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail];
  return groups
    .slice(0, 3)
    .map((group) => Number.parseInt(group, 16))
    .join(":");
}
