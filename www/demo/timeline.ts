/** The scrolling list of a conversation: the posts in the order that it is given. Remarks stay where they were added. */
import { arrange, element } from "../shared/dom.js";
import { action } from "./controls.js";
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
  readonly #older: HTMLElement;
  #posts: readonly HTMLElement[] = [];
  #isFollowing = true;
  #lastTop = 0;
  /** The posts that arrived since the reader was last at the end. */
  readonly #unseen = new Set<Element>();

  constructor(introduction: HTMLElement, loadOlder: () => Promise<void>) {
    this.#older = action("Show older posts", "older", loadOlder);
    this.#older.className = "older";
    const content = element("div", {}, this.#older, introduction, this.#list);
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

  /** Shows exactly these posts. `isQuiet` keeps screen readers from reading out a whole history. */
  show(posts: readonly HTMLElement[], hasOlder: boolean, isQuiet: boolean): void {
    this.#onScroll();
    const [first] = this.#posts;
    const olderCount = first === undefined ? 0 : Math.max(posts.indexOf(first), 0);
    const added = posts.slice(olderCount).filter((post) => post.parentElement === null);
    const top = topOf(first);
    this.#scroller.setAttribute("aria-live", isQuiet || olderCount > 0 ? "off" : "polite");
    if (!hasOlder && this.#older === document.activeElement) this.#scroller.focus();
    this.#older.hidden = !hasOlder;
    this.#posts = posts;
    arrange(this.#list, posts, ".post");
    this.#decorate();
    if (this.#isFollowing) return;
    // Older posts must not move the one that the user reads.
    if (olderCount > 0) this.#scroller.scrollTop += topOf(first) - top;
    for (const post of added) this.#unseen.add(post);
    this.#jump.textContent = `${counted(this.#unseen.size, "new post")} ↓`;
    this.#jump.hidden = this.#unseen.size === 0;
  }

  /** Whether a post arrived below the visible part, and the user has not scrolled to the end since. */
  isUnseen(post: HTMLElement): boolean {
    return this.#unseen.has(post);
  }

  /** Adds something that is no part of the history, and scrolls to it. */
  remark(content: HTMLElement | string): void {
    this.#list.append(element("li", { class: "remark", "data-testid": "remark" }, content));
    this.follow();
  }

  /** Draws a line above the first unread post, and scrolls to it. */
  markUnread(first: HTMLElement | undefined): void {
    this.#unreadMark.remove();
    first?.before(this.#unreadMark);
    this.#decorate();
    if (first === undefined) return;
    this.follow();
    this.#unreadMark.scrollIntoView({ block: "nearest" });
    this.#onScroll();
  }

  #decorate(): void {
    for (const post of this.#posts) {
      // A post that follows one of the same author does not repeat the name.
      const before = post.previousElementSibling?.getAttribute("data-author");
      post.toggleAttribute("data-continues", before === post.dataset["author"]);
      // Only the last post's receipt is a stop for the Tab key. The arrow keys reach the others.
      post.querySelector(".receipt")?.setAttribute("tabindex", post === this.#posts.at(-1) ? "0" : "-1");
    }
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

/** Where a post's text is in the window. The name above it goes when an older post of the same author appears. */
const topOf = (post: Element | undefined): number =>
  post?.querySelector(".post-text")?.getBoundingClientRect().top ?? 0;
