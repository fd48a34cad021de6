/** The scrolling list of a conversation: certified posts in their order, then the pending posts. Remarks stay where they were added. */
import { element } from "../shared/dom.js";
import { counted } from "./words.js";

/** A reader this close to the end follows new posts. */
const END_PIXELS = 40;

const KEYS = "Tab goes to the newest post. The up and down arrows then go to the others, and Enter opens a proof.";

export class Timeline {
  readonly element: HTMLElement;
  readonly #list = element("ol", { class: "posts", "data-testid": "posts" });
  readonly #scroller: HTMLElement;
  readonly #jump = element("button", { type: "button", class: "jump primary", hidden: true, "data-testid": "jump" });
  readonly #unreadMark = element("li", { class: "unread-mark", "data-testid": "unread-mark" }, "New");
  /** The last post whose place is final. */
  #settled: Element | undefined;
  #newestReceipt: Element | null = null;
  #isFollowing = true;
  #lastTop = 0;
  /** The posts that arrived since the reader was last at the end. */
  readonly #unseen = new Set<Element>();

  constructor(introduction: HTMLElement) {
    const content = element("div", {}, introduction, this.#list);
    this.#scroller = element(
      "div",
      { class: "scroller", role: "log", tabindex: "0", "aria-label": "Posts", "aria-description": KEYS },
      content,
    );
    this.element = element("div", { class: "timeline" }, this.#scroller, this.#jump);
    this.#scroller.addEventListener("scroll", () => this.#onScroll());
    this.#jump.addEventListener("click", () => {
      this.follow();
      this.#scroller.focus();
    });
    // A proof that opens must not push its own post out of view.
    this.#list.addEventListener("click", ({ target }) => {
      if ((target as Element).closest("details:not([open])")) this.#isFollowing = false;
    });
    this.#list.addEventListener("keydown", (event) => this.#onKey(event));
    const sizes = new ResizeObserver(() => (this.#isFollowing ? this.follow() : this.#onScroll()));
    for (const box of [content, this.#scroller]) sizes.observe(box);
  }

  /** Scrolls to the end, and stays there as posts arrive. */
  follow(): void {
    this.#isFollowing = true;
    this.#scroller.scrollTop = this.#scroller.scrollHeight;
    this.#onScroll();
  }

  /** Keeps screen readers from reading out a whole history while it loads. */
  setLoading(isLoading: boolean): void {
    this.#scroller.setAttribute("aria-live", isLoading ? "off" : "polite");
  }

  /** Adds a post at the end. */
  add(post: HTMLElement): void {
    this.#onScroll();
    this.#list.append(post);
    this.#moveTabStop();
    group(post);
    if (this.#isFollowing) return;
    this.#unseen.add(post);
    this.#jump.textContent = `${counted(this.#unseen.size, "new post")} ↓`;
    this.#jump.hidden = false;
  }

  /** Gives a certified post its final place, above all pending posts. */
  settle(item: HTMLElement): void {
    let there = this.#settled === undefined ? this.#list.firstElementChild : this.#settled.nextElementSibling;
    while (there?.matches(".remark")) there = there.nextElementSibling;
    const follower = item.nextElementSibling;
    if (there !== item) this.#list.insertBefore(item, there);
    this.#settled = item;
    this.#moveTabStop();
    for (const changed of [item, there, follower]) group(changed);
  }

  /** The hash of the lowest post of another member, certified or not. One that arrived below the visible part does not count. */
  lastOfOthers(): string | null {
    const others = [...this.#list.querySelectorAll('[data-own="false"]')];
    return others.findLast((post) => !this.#unseen.has(post))?.getAttribute("data-hash") ?? null;
  }

  /** Adds something that is no part of the history. */
  remark(content: HTMLElement | string): void {
    this.#list.append(element("li", { class: "remark", "data-testid": "remark" }, content));
  }

  /** Draws a line above the last `count` certified posts of others, and scrolls to it. */
  markUnread(count: number): void {
    const first =
      count === 0
        ? undefined
        : [...this.#list.querySelectorAll('[data-own="false"][data-stage="certified"]')].at(-count);
    this.#unreadMark.remove();
    if (first === undefined) return;
    first.before(this.#unreadMark);
    group(first);
    this.follow();
    this.#unreadMark.scrollIntoView({ block: "nearest" });
    this.#onScroll();
  }

  /** Only the last post's receipt is a stop for the Tab key. The arrow keys reach the others. */
  #moveTabStop(): void {
    let last = this.#list.lastElementChild;
    while (last && !last.matches(".post")) last = last.previousElementSibling;
    this.#newestReceipt?.setAttribute("tabindex", "-1");
    this.#newestReceipt = last?.querySelector(".receipt") ?? null;
    this.#newestReceipt?.removeAttribute("tabindex");
  }

  #onKey(event: KeyboardEvent): void {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (step === undefined) return;
    const receipts = [...this.#list.querySelectorAll<HTMLElement>(".receipt")];
    const at = receipts.indexOf(event.target as HTMLElement);
    const next = at === -1 ? undefined : receipts[at + step];
    if (next === undefined) return;
    event.preventDefault();
    next.focus({ preventScroll: true });
    next.closest(".post")?.scrollIntoView({ block: "nearest" });
  }

  #onScroll(): void {
    const { scrollTop, scrollHeight, clientHeight } = this.#scroller;
    // Only a move upwards ends following. The end also moves away when the list grows.
    if (scrollHeight - clientHeight - scrollTop <= END_PIXELS) this.#isFollowing = true;
    else if (scrollTop < this.#lastTop) this.#isFollowing = false;
    this.#lastTop = scrollTop;
    if (!this.#isFollowing) return;
    this.#unseen.clear();
    this.#jump.hidden = true;
  }
}

/** Marks a post that follows one of the same author, so that the name is shown once. */
function group(item: Element | null): void {
  const author = item?.getAttribute("data-author");
  if (author)
    item?.toggleAttribute("data-continues", item.previousElementSibling?.getAttribute("data-author") === author);
}
