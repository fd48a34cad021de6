/**
 * A person at the end of a chat wants to follow new posts, and one further up must not be moved. This class does both for the element that
 * scrolls, and measures which posts she has reached. It never scrolls the page around the chat.
 */

/** A reader this close to the end follows new posts. */
const END_PIXELS = 40;
/** A browser scrolls by whole pixels. */
const ROUNDING_PIXELS = 4;
/** Screen readers are told of no post for this long after a whole page was added. */
const QUIET_MS = 1_000;
/** The posts and their outer blocks. To measure an inner one, the browser would have to lay it out. */
const ANCHORS = ".conclave-bubble, .conclave-bubble > .conclave-block, .conclave-bubble > * > .conclave-block";

export class Scroller {
  readonly #element: HTMLElement;
  #isFollowing = true;
  #lastTop = 0;
  #quietUntil = 0;
  #firstPost: Element | null = null;
  /** What is at the upper edge, and where it was in the content. Older posts move it, and so does a block that gets its real height. */
  #anchor: { readonly element: Element; readonly offset: number } | undefined;

  constructor(element: HTMLElement) {
    this.#element = element;
  }

  get isFollowing(): boolean {
    return this.#isFollowing;
  }

  /** It is not if the tab is in the background, if a phone shows the list in its place, or if it lies outside the window. */
  get isOnScreen(): boolean {
    if (this.#element.ownerDocument.hidden) return false;
    const { top, bottom, left, right, height } = this.#element.getBoundingClientRect();
    const isInWindow = top < innerHeight && bottom > 0 && left < innerWidth && right > 0;
    return height > 0 && isInWindow;
  }

  /** How many posts end above the lower edge of what the window shows. */
  get reached(): number {
    const posts = [...this.#element.querySelectorAll(".conclave-bubble")];
    const edge = Math.min(this.#element.getBoundingClientRect().bottom, innerHeight) + ROUNDING_PIXELS;
    return posts.findLastIndex((post) => post.getBoundingClientRect().bottom <= edge) + 1;
  }

  /** Keeps the place when the chat or its content has another size. Calls `onMove` when another part of it may be visible. */
  watch(onMove: () => void): () => void {
    const element = this.#element;
    const stopping = new AbortController();
    const options = { signal: stopping.signal, passive: true, capture: true };
    const onResize = (): void => (this.keepPlace(), onMove());
    const onScroll = (): void => (this.#onScroll(), this.#holdAnchor(), onMove());
    // The page around the chat can scroll too. An event inside a shadow root does not reach the document.
    for (const target of [element, element.ownerDocument]) target.addEventListener("scroll", onScroll, options);
    element.ownerDocument.addEventListener("visibilitychange", onResize, options);
    // The DOM of a test runner may have no observers.
    if (typeof ResizeObserver === "undefined") return () => stopping.abort();
    const sizes = new ResizeObserver(onResize);
    for (const box of [element, ...element.children]) sizes.observe(box);
    const places = new IntersectionObserver(onMove, { threshold: [0, 1] });
    places.observe(element);
    return () => {
      stopping.abort();
      sizes.disconnect();
      places.disconnect();
    };
  }

  /** Scrolls to the end, and stays there as posts arrive. */
  follow(): void {
    this.#isFollowing = true;
    this.keepPlace();
  }

  /** Takes the keyboard's focus from a button that is about to go. */
  focus(): void {
    this.#element.focus({ preventScroll: true });
  }

  /** Call this after the content or its size has changed. */
  keepPlace(): void {
    const element = this.#element;
    // `watch` reports when the tab is shown again.
    if (element.ownerDocument.hidden) return;
    // The person may have scrolled, and its event may still be on its way.
    this.#onScroll();
    const first = element.querySelector(".conclave-bubble");
    if (first !== null && first !== this.#firstPost) this.#quietUntil = performance.now() + QUIET_MS;
    this.#firstPost = first;
    element.setAttribute("aria-live", performance.now() < this.#quietUntil ? "off" : "polite");
    if (this.#isFollowing) element.scrollTop = element.scrollHeight;
    this.#holdAnchor();
  }

  /** Scrolls as far as the anchor has moved, and chooses the next one. */
  #holdAnchor(): void {
    const element = this.#element;
    const anchor = this.#isFollowing ? undefined : this.#anchor;
    const moved = anchor?.element.isConnected ? Math.round(this.#offsetOf(anchor.element) - anchor.offset) : 0;
    if (moved !== 0) element.scrollTop += moved;
    const candidates = this.#isFollowing ? [] : [...element.querySelectorAll(ANCHORS)];
    const { top } = element.getBoundingClientRect();
    const next = candidates.findLast((one) => one.getBoundingClientRect().top <= top) ?? this.#firstPost;
    this.#anchor = next === null ? undefined : { element: next, offset: this.#offsetOf(next) };
    this.#lastTop = element.scrollTop;
  }

  /** Scrolls as little as shows `target`, or its start if it is too tall. */
  reveal(target: Element): void {
    const element = this.#element;
    const top = this.#offsetOf(target);
    const lowest = top + target.getBoundingClientRect().height - element.clientHeight;
    element.scrollTop = Math.min(Math.max(element.scrollTop, lowest), top);
    this.#isFollowing = this.#isAtEnd;
    this.#lastTop = element.scrollTop;
  }

  /** Shows the post with this index, and gives it the keyboard's focus. */
  goTo(index: number): void {
    const post = this.#element.querySelectorAll(".conclave-post")[index];
    if (post === undefined) return;
    // Otherwise a page that has just been added would move the reader afterwards.
    this.keepPlace();
    post.querySelector<HTMLElement>(".conclave-receipt")?.focus({ preventScroll: true });
    this.reveal(post);
  }

  #onScroll(): void {
    const { scrollTop } = this.#element;
    // Only a move upwards ends following. The end also moves away when the list grows.
    if (this.#isAtEnd) this.#isFollowing = true;
    else if (scrollTop < this.#lastTop) this.#isFollowing = false;
    this.#lastTop = scrollTop;
  }

  get #isAtEnd(): boolean {
    const { scrollTop, scrollHeight, clientHeight } = this.#element;
    return scrollHeight - clientHeight - scrollTop <= END_PIXELS;
  }

  #offsetOf(target: Element): number {
    return target.getBoundingClientRect().top - this.#element.getBoundingClientRect().top + this.#element.scrollTop;
  }
}
