/**
 * The agent that asks for an approval chooses when its request appears or ends, so it could slide one under a finger that is on its way to
 * another. Against such clickjacking, this rule disables a request's buttons for a moment after its row has appeared or moved. Does no I/O.
 */
import type { ApprovalStatus } from "./received.js";

/** How long a request must have stood still. */
export const STEADY_MS = 1_000;

interface Row {
  readonly id: string;
  readonly status: ApprovalStatus;
  /** A row that has expired grows when its outcome arrives, and keeps its status. */
  readonly decidedAt: number | undefined;
}

/** Changes when a page would draw the row at another size. */
const shapeOf = ({ id, status, decidedAt }: Row): string =>
  `${id} ${status === "sent" ? "sending" : status} ${decidedAt}`;

export class ClickGuard {
  #rows: readonly { readonly id: string; readonly shape: string; readonly readyAt: number }[] = [];

  /** The page shows these rows now, from the top. A row has moved if any above it has come, gone or changed its status. */
  shows(rows: readonly Row[], now: number): void {
    let hasMoved = false;
    this.#rows = rows.map((row, index) => {
      const before = this.#rows[index];
      const shape = shapeOf(row);
      hasMoved ||= before?.shape !== shape;
      return hasMoved || before === undefined ? { id: row.id, shape, readyAt: now + STEADY_MS } : before;
    });
  }

  /** `Infinity` for a request that is not shown. */
  readyAt(id: string): number {
    return this.#rows.find((row) => row.id === id)?.readyAt ?? Infinity;
  }
}
