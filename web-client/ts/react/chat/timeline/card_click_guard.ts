/**
 * Makes an app card ignore clicks for a moment after it has moved, so that an author cannot slide a different button
 * under the user's pointer. It compares where the cards are on screen, so it covers every cause of a move except the
 * user's own scrolling. A flood of posts cannot lock the user out, because it moves no card once the user has scrolled
 * up.
 */
import { partitionPoint } from "../../../rules/util/partition_point.js";
import { onViewerClosed } from "../open_picture_viewers.js";
import { INPUT_DELAY_MS } from "../rules/card_replies.js";
import { queryVisibleGroups } from "./element_queries.js";

/** How often to look for moves that fire no event, such as two posts swapping places or the page moving the chat. */
const POLL_MS = 250;
/** The largest change that does not count as a move. Preserving the scroll position causes rounding errors. */
const TOLERANCE_PIXELS = 2;

/** Returns whether a card's buttons can have moved. A change in height means that its content has been rearranged. */
const hasMoved = (before: DOMRect | undefined, after: DOMRect): boolean =>
  before === undefined ||
  (["top", "left", "height"] as const).some((side) => Math.abs(before[side] - after[side]) > TOLERANCE_PIXELS);

/** Guards the app cards in one timeline. A card that has moved gets `data-moved`, which disables pointer events. */
export class CardClickGuard {
  readonly #frame: HTMLElement;
  readonly #unsubscribe: () => void;
  /** Where the content of each card in a visible post was last seen. */
  #positions: ReadonlyMap<Element, DOMRect> = new Map();
  /** The cards that ignore clicks, each with the timer that ends its delay. */
  readonly #delays = new Map<Element, ReturnType<typeof setTimeout>>();
  #poll: ReturnType<typeof setTimeout> | undefined;

  /** Starts guarding the cards in `frame`, the chat's scroll container. */
  constructor(frame: HTMLElement) {
    this.#frame = frame;
    frame.addEventListener("click", this.#onClick, true);
    frame.ownerDocument.addEventListener("scroll", this.#onPageScroll, true);
    // A card may have appeared or moved behind the picture viewer, so treat every card as having come into view.
    this.#unsubscribe = onViewerClosed(() => {
      this.#positions = new Map();
      this.check();
    });
  }

  /** Makes the cards that have moved, or have come into view, ignore clicks. */
  check(): void {
    const before = this.#positions;
    this.acceptPositions();
    for (const [card, position] of this.#positions) if (hasMoved(before.get(card), position)) this.#delay(card);
  }

  /** Records the cards' current positions without treating them as a move. Call it when the user has scrolled. */
  acceptPositions(): void {
    const cards = queryVisibleGroups(this.#frame, ".conclave-card");
    // Search by post, because measuring a card would force the browser to lay out a block that it has skipped.
    const postOf = (index: number): DOMRect =>
      (cards[index]?.closest(".conclave-post") ?? this.#frame).getBoundingClientRect();
    const { top, bottom } = this.#frame.getBoundingClientRect();
    const start = partitionPoint(cards.length, (index) => postOf(index).bottom < top);
    const end = partitionPoint(cards.length, (index) => postOf(index).top < bottom);
    const visible = cards.slice(start, end);
    // Measure only the app's content, so that expanding the signed data below it is not a move.
    this.#positions = new Map(visible.map((card) => [card, (card.firstElementChild ?? card).getBoundingClientRect()]));
    clearTimeout(this.#poll);
    if (cards.length > 0 && bottom > top) this.#poll = setTimeout(() => this.check(), POLL_MS);
  }

  /** Stops guarding, and lets every card accept clicks again. */
  stop(): void {
    this.#unsubscribe();
    this.#frame.removeEventListener("click", this.#onClick, true);
    this.#frame.ownerDocument.removeEventListener("scroll", this.#onPageScroll, true);
    clearTimeout(this.#poll);
    for (const card of this.#delays.keys()) this.#endDelay(card);
  }

  /** Cancels a click on a card that has moved since the last check, and so still receives pointer events. */
  readonly #onClick = (event: MouseEvent): void => {
    // A click from the keyboard has a `detail` of 0, and goes to the focused button wherever that is.
    if (event.detail === 0) return;
    this.check();
    if (!(event.target as Element).closest(".conclave-card[data-moved] > div")) return;
    event.preventDefault();
    event.stopPropagation();
  };

  readonly #onPageScroll = ({ target }: Event): void => {
    const frame = this.#frame;
    const isAncestor = target === frame.ownerDocument || (target as Node).contains(frame.parentNode);
    if (isAncestor) this.acceptPositions();
  };

  #delay(card: Element): void {
    clearTimeout(this.#delays.get(card));
    this.#delays.set(
      card,
      setTimeout(() => this.#endDelay(card), INPUT_DELAY_MS),
    );
    card.toggleAttribute("data-moved", true);
  }

  #endDelay(card: Element): void {
    clearTimeout(this.#delays.get(card));
    this.#delays.delete(card);
    card.removeAttribute("data-moved");
  }
}
