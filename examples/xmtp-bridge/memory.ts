// Limits the memory that connections and calls hold in the bridge, so that one caller cannot crowd out the others.
import { isIPv4 } from "node:net";
import { Code, Status } from "./grpc.ts";

/**
 * A memory budget that is lent out per network. A network can never borrow more in total than would remain free, so it
 * gets at most half.
 */
export class MemoryBudget {
  #free: number;
  readonly #leased = new Map<string, number>();

  constructor(bytes: number) {
    this.#free = bytes;
  }

  /** Opens a loan for the network of `address`. It is repaid when `ended` aborts. */
  openLease(address: string, ended: AbortSignal): MemoryLease {
    const network = networkPrefix(address);
    return new MemoryLease((bytes) => this.#change(network, bytes), ended);
  }

  #change(network: string, bytes: number): void {
    const lent = (this.#leased.get(network) ?? 0) + bytes;
    if (bytes > 0 && lent > this.#free - bytes) {
      throw new Status(Code.resourceExhausted, "this address has used up its quota of the bridge's memory");
    }
    this.#free -= bytes;
    if (lent === 0) this.#leased.delete(network);
    else this.#leased.set(network, lent);
  }
}

/** The memory borrowed by one connection, call or stream. */
export class MemoryLease {
  readonly #change: (bytes: number) => void;
  readonly #ended: AbortSignal;
  #bytes = 0;

  constructor(change: (bytes: number) => void, ended: AbortSignal) {
    this.#change = change;
    this.#ended = ended;
    ended.addEventListener("abort", () => this.release(), { once: true });
  }

  /** Borrows `bytes` more. Throws RESOURCE_EXHAUSTED if that would exceed the network's share. */
  reserve(bytes: number): void {
    this.#ended.throwIfAborted();
    this.#change(bytes);
    this.#bytes += bytes;
  }

  release(): void {
    this.#change(-this.#bytes);
    this.#bytes = 0;
  }

  /** Opens a second loan for the same call, which can be repaid earlier. */
  openSiblingLease(): MemoryLease {
    return new MemoryLease(this.#change, this.#ended);
  }
}

/**
 * Returns the network of an address: the whole of an IPv4 address, or the first 48 bits of an IPv6 address, because one
 * customer often owns an entire /48.
 */
export function networkPrefix(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)/i, "");
  if (isIPv4(plain)) return plain;
  const [head = [], tail = []] = address.split("::").map((half) => half.split(":").filter((group) => group !== ""));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail];
  return groups
    .slice(0, 3)
    .map((group) => Number.parseInt(group, 16))
    .join(":");
}
