/**
 * A person at the end of a chat wants to follow new posts, and one further up must not be moved. This class does both for the element that
 * scrolls, and measures which posts she has reached. It never scrolls the page around the chat.
 */

/** A reader this close to the end follows new posts. */
const END_PIXELS = 40;

export class Scroller {
  readonly #element: HTMLElement;
  #isFollowing = true;
  #lastTop = 0;
  /** The first post's text, and where it was in the content. */
  #anchor: { readonly element: Element; readonly offset: number } | undefined;

  constructor(element: HTMLElement) {
    this.#element = element;
  }

  /** It is not if the tab is in the background, or if a phone shows the list in its place. */
  get isOnScreen(): boolean {
    return !this.#element.ownerDocument.hidden && this.#element.clientHeight > 0;
  }

  /** How many posts begin above the lower edge. */
  get reached(): number {
    const posts = [...this.#element.querySelectorAll(".conclave-bubble")];
    const { bottom } = this.#element.getBoundingClientRect();
    return posts.findLastIndex((post) => post.getBoundingClientRect().top < bottom) + 1;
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
    // The person may have scrolled, and its event may still be on its way.
    this.onScroll();
    const first = element.querySelector(".conclave-bubble");
    const anchor = this.#anchor?.element.isConnected ? this.#anchor : undefined;
    const hasOlderPosts = anchor !== undefined && anchor.element !== first;
    // Screen readers must not read out a whole page of old posts.
    element.setAttribute("aria-live", anchor === undefined || hasOlderPosts ? "off" : "polite");
    if (this.#isFollowing) element.scrollTop = element.scrollHeight;
    else if (hasOlderPosts) element.scrollTop += this.#offsetOf(anchor.element) - anchor.offset;
    this.#anchor = first === null ? undefined : { element: first, offset: this.#offsetOf(first) };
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

  onScroll(): void {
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
