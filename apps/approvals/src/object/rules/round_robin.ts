/**
 * The app handles the results of approvals one at a time, and the many results of one *party*, a user or an agent, must not delay those of
 * others. This round robin chooses the result that is dispatched next. Does no I/O.
 */
export class RoundRobin {
  /** When each party was served last, counted in turns. */
  readonly #served = new Map<string, number>();
  #turn = 0;

  /** Of the results that are due, takes the first one of the party that has waited longest. */
  take<T extends { readonly party: string }>(due: readonly T[]): T | undefined {
    const servedAt = ({ party }: T): number => this.#served.get(party) ?? -1;
    const [next] = [...due].sort((one, other) => servedAt(one) - servedAt(other));
    // Without a queue nobody has to wait, so the parties need no memory.
    if (next === undefined) this.#served.clear();
    else this.#served.set(next.party, this.#turn++);
    return next;
  }
}
