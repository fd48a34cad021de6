/**
 * Manages the timeline's scroll position: it follows new posts when the user is at the end, and holds the position when
 * the user has scrolled up. It never scrolls the surrounding page, and measures only in layout pixels, which
 * `transform` does not affect.
 *
 * It implements its own scroll anchoring, because Safari has none before version 27, and no browser anchors at the very
 * top, where older posts are inserted.
 */
import { partitionPoint } from "../../../rules/util/partition_point.js";
import { CardClickGuard } from "./card_click_guard.js";
import { queryVisibleGroups } from "./element_queries.js";

/** The distance from the bottom within which the timeline follows new posts. */
const END_PIXELS = 40;
/** The tolerance when comparing scroll positions. Browsers round element sizes, but not the scroll position. */
const ROUNDING_PIXELS = 1;
/** How long screen reader announcements are suppressed after a whole page of posts has been added. */
const QUIET_MS = 1_000;
/**
 * Selects the candidates for the scroll anchor: post bubbles and their outer blocks. Inner blocks are excluded, because
 * measuring one would force the browser to lay it out.
 */
const ANCHORS = ".conclave-bubble, .conclave-bubble > .conclave-block, .conclave-bubble > * > .conclave-block";

/** A scroll anchor: a visible element, with its last measured size and offset within the scrolled content. */
interface ScrollAnchor {
  readonly kind: "anchor";
  readonly element: HTMLElement;
  readonly offset: number;
  readonly width: number;
  readonly height: number;
}

/**
 * The reading position to preserve when the timeline or its content is resized: the end, a scroll anchor, or a `stop`,
 * which scrolls with new posts only until its `element` reaches the top edge.
 */
type ScrollPosition =
  { readonly kind: "end" } | { readonly kind: "stop"; readonly element: HTMLElement } | ScrollAnchor;

export class Scroller {
  readonly #element: HTMLElement;
  #position: ScrollPosition = { kind: "end" };
  /** The scroll position that corresponds to `#position`. Any other position means that the user has scrolled. */
  #last = { top: 0, isAtEnd: true };
  #quietUntil = 0;
  #firstPost: Element | null = null;
  #cards: CardClickGuard | undefined;

  constructor(element: HTMLElement) {
    this.#element = element;
  }

  /**
   * Whether the timeline is scrolled to the end. The value is cached and forces no layout, so it is safe to read during
   * a render.
   */
  get isAtEnd(): boolean {
    return this.#last.isAtEnd;
  }

  /**
   * Starts preserving the reading position whenever the chat or its content is resized. Returns a function that stops
   * watching.
   */
  watchScrollAndResize(): (() => void) | undefined {
    // A test runner's DOM may not implement `ResizeObserver`.
    if (typeof ResizeObserver === "undefined") return undefined;
    const element = this.#element;
    const onScroll = (): void => this.#recordUserScroll();
    element.addEventListener("scroll", onScroll);
    const cards = (this.#cards = new CardClickGuard(element));
    const sizes = new ResizeObserver(() => this.restorePosition());
    for (const box of [element, ...element.children]) sizes.observe(box);
    return () => {
      cards.stop();
      this.#cards = undefined;
      element.removeEventListener("scroll", onScroll);
      sizes.disconnect();
    };
  }

  /** Scrolls to the end, and stays there as posts arrive. */
  stickToEnd(): void {
    this.#position = { kind: "end" };
    this.#restore();
  }

  /**
   * Limits auto-scrolling to new posts, so that `element` stays on screen. If the user has scrolled further up, the
   * position does not change.
   */
  limitAutoScroll(element: HTMLElement): void {
    this.#recordUserScroll();
    if (this.#position.kind !== "anchor") this.#position = { kind: "stop", element };
    this.#restore();
  }

  /** Cancels `limitAutoScroll` without changing the scroll position. */
  clearAutoScrollLimit(): void {
    if (this.#position.kind === "stop") this.#position = this.#findPosition();
  }

  /** Focuses the scroll container, to take the keyboard focus from a button that is about to disappear. */
  focus(): void {
    this.#element.focus({ preventScroll: true });
  }

  /** Restores the reading position. Call it after the content or its size has changed. */
  restorePosition(): void {
    const element = this.#element;
    const first = element.querySelector(".conclave-bubble");
    if (first !== null && first !== this.#firstPost) this.#quietUntil = performance.now() + QUIET_MS;
    this.#firstPost = first;
    element.setAttribute("aria-live", performance.now() < this.#quietUntil ? "off" : "polite");
    // The user may have scrolled without the scroll event having fired yet.
    this.#recordUserScroll();
    this.#restore();
  }

  /**
   * Scrolls `target` into view, or its start if it is too tall to fit. `block` has the same meaning as in
   * `scrollIntoView`.
   */
  scrollIntoView(target: HTMLElement, block: "nearest" | "start" = "nearest"): void {
    if (!this.#hasLayout) return;
    const { scrollTop, clientHeight } = this.#element;
    const top = this.#offsetOf(target);
    const lowest = top + target.offsetHeight - clientHeight;
    this.#scrollTo(block === "start" ? top : Math.min(Math.max(scrollTop, lowest), top));
    this.#position = this.#findPosition();
    this.#cards?.check();
  }

  /** Scrolls to the post at `index` and gives it the keyboard focus. */
  goToPost(index: number, block?: "nearest" | "start"): void {
    const post = this.#element.querySelectorAll<HTMLElement>(".conclave-post")[index];
    if (post === undefined) return;
    post.querySelector<HTMLElement>(".conclave-receipt")?.focus({ preventScroll: true });
    this.scrollIntoView(post, block);
  }

  /** Whether the scroll container is laid out. Under `display: none`, every size and position reads as 0. */
  get #hasLayout(): boolean {
    return this.#element.clientHeight > 0;
  }

  get #maxScrollTop(): number {
    return this.#element.scrollHeight - this.#element.clientHeight;
  }

  /** Updates `#position` if the user has scrolled. */
  #recordUserScroll(): void {
    if (!this.#hasLayout) return;
    const { scrollTop } = this.#element;
    // The browser itself scrolls up when the content becomes too short.
    const moved = scrollTop - Math.min(this.#last.top, this.#maxScrollTop);
    if (Math.abs(moved) <= ROUNDING_PIXELS) return;
    const place = this.#position;
    this.#scrollTo(scrollTop + (place.kind === "anchor" ? this.#anchorShift(place) : 0));
    // Only scrolling up stops following, because the distance to the end also increases when the list grows.
    if (place.kind !== "end" || moved < 0) this.#position = this.#findPosition();
    this.#cards?.acceptPositions();
  }

  #restore(): void {
    if (!this.#hasLayout) return;
    const place = this.#position;
    if (place.kind === "anchor") {
      this.#scrollTo(this.#last.top + this.#anchorShift(place));
      // Keep the same scroll anchor. Choosing a new one at each step would make the position drift from post to post
      // during a window resize.
      this.#position =
        place.element.isConnected && !this.isAtEnd ? this.#anchorAt(place.element) : this.#findPosition();
    } else this.#scrollTo(place.kind === "stop" ? this.#offsetOf(place.element) : this.#element.scrollHeight);
    this.#cards?.check();
  }

  #scrollTo(top: number): void {
    const element = this.#element;
    // Even scrolling to the current position would stop the momentum of a swipe.
    if (top !== element.scrollTop) element.scrollTo({ top, behavior: "instant" });
    this.#last = { top: element.scrollTop, isAtEnd: this.#maxScrollTop - element.scrollTop <= END_PIXELS };
  }

  /** Returns how far a scroll anchor has moved within the content since it was measured. */
  #anchorShift({ element, offset, width, height }: ScrollAnchor): number {
    if (!element.isConnected) return 0;
    // If the top edge cuts through a long text that has been rewrapped, keep the same fraction of the text above the
    // edge.
    const above = element.offsetWidth === width ? 0 : Math.max(this.#last.top - offset, 0);
    return this.#offsetOf(element) - offset + (above && above * (element.offsetHeight / height - 1));
  }

  /**
   * Returns the place to preserve for the current scroll position. Unless that is the end, a binary search finds the
   * scroll anchor: the first element that starts in the viewport, or else the one that fills it.
   */
  #findPosition(): ScrollPosition {
    if (this.isAtEnd || !this.#hasLayout) return { kind: "end" };
    const { scrollTop, clientHeight } = this.#element;
    const candidates = queryVisibleGroups(this.#element, ANCHORS);
    const startsAbove = (index: number, edge: number): boolean => {
      const candidate = candidates[index];
      return candidate !== undefined && this.#offsetOf(candidate) < edge;
    };
    const low = partitionPoint(candidates.length, (index) => startsAbove(index, scrollTop));
    const element = candidates[low === 0 || startsAbove(low, scrollTop + clientHeight) ? low : low - 1];
    return element === undefined ? { kind: "end" } : this.#anchorAt(element);
  }

  #anchorAt(element: HTMLElement): ScrollAnchor {
    const { offsetWidth: width, offsetHeight: height } = element;
    return { kind: "anchor", element, offset: this.#offsetOf(element), width, height };
  }

  /**
   * Returns the offset of `target` within the scrolled content, by summing along its `offsetParent` chain. The scroll
   * container is positioned, so the chain always reaches it.
   */
  #offsetOf(target: HTMLElement): number {
    const parent = target.offsetParent as HTMLElement | null;
    return target.offsetTop + (parent === null || parent === this.#element ? 0 : this.#offsetOf(parent));
  }
}
