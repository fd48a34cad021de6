/** A set whose members expire after a fixed time. Times are milliseconds on a monotonic clock. */
export class RecentSet<T> {
  readonly #lifetimeMs: number;
  /** When each member was last added, the earliest first. */
  readonly #addedAt = new Map<T, number>();

  constructor(lifetimeMs: number) {
    this.#lifetimeMs = lifetimeMs;
  }

  add(member: T, now: number): void {
    this.#addedAt.delete(member);
    this.#addedAt.set(member, now);
    for (const other of this.#addedAt.keys()) {
      if (this.has(other, now)) return;
      this.#addedAt.delete(other);
    }
  }

  has(member: T, now: number): boolean {
    return now - (this.#addedAt.get(member) ?? -Infinity) < this.#lifetimeMs;
  }
}
