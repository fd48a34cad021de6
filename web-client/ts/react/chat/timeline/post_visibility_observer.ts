/**
 * Detects which posts are on screen. A page can scale, clip or hide a chat, or scroll it out of view, so only the
 * browser can tell. The class watches each post's bubble with an `IntersectionObserver`, and adds the checks that the
 * observer omits: `visibility`, `opacity`, a hidden tab, and another element covering the post.
 */
import type { Row } from "../../../conversations/rules/types.js";
import { isViewerOpen } from "../open_picture_viewers.js";
import type { PostVisibility } from "../rules/read_progress.js";
import { findPosts } from "./element_queries.js";

/**
 * The visible fraction that counts as being on the screen. It is small enough for one pixel of a very tall post, but
 * not 0, which would also count an element that only touches an edge.
 */
const THRESHOLD = 0.000_01;
/**
 * How often to check whether an invisible chat or a covered post has become visible. No event fires when an ancestor's
 * `visibility` or `opacity` changes, or when a covering element goes away.
 */
const POLL_MS = 200;

interface PostVisibilityListener {
  /**
   * Called with visibility updates while the chat is on screen. Each observed post is reported once initially, and then
   * whenever it enters or leaves the viewport.
   */
  readonly onShown: (visibilities: readonly PostVisibility[]) => void;
  readonly onHidden: () => void;
}

const intersects = ({ intersectionRatio }: IntersectionObserverEntry): boolean => intersectionRatio >= THRESHOLD;

const isTransparent = (element: Element | null): boolean =>
  element !== null && (getComputedStyle(element).opacity === "0" || isTransparent(element.parentElement));

function isPainted(element: Element): boolean {
  const { width, height } = element.getBoundingClientRect();
  // An element with `scale(0)` has no area, yet the observer reports it as fully intersecting.
  if (width * height === 0 || getComputedStyle(element).visibility !== "visible") return false;
  // Safari supports `checkVisibility` only from version 17.4.
  const isVisible = element.checkVisibility?.({ checkOpacity: true }) ?? !isTransparent(element);
  // Styles are not inherited into an iframe, so check the iframe element too. That is impossible if the parent page has
  // another origin.
  const iframe = element.ownerDocument.defaultView?.frameElement;
  return isVisible && (!iframe || isPainted(iframe));
}

/** The points that `isCovered` tests, as fractions of the diagonal of a post's visible area. */
const SAMPLE_POINTS = [0.5, 0.1, 0.9];

/** Returns whether something outside the timeline, such as a dialog or a sticky footer, covers an area of `frame`. */
function isCovered(frame: Element, { left, top, width, height }: DOMRectReadOnly): boolean {
  const root = frame.getRootNode() as Document | ShadowRoot;
  return SAMPLE_POINTS.every((at) => {
    // A test runner's DOM may not implement `elementFromPoint`.
    const hit = root.elementFromPoint?.(left + at * width, top + at * height);
    return hit !== undefined && !frame.parentElement?.contains(hit);
  });
}

export class PostVisibilityObserver {
  readonly #frame: HTMLElement;
  readonly #listener: PostVisibilityListener;
  readonly #observer = new IntersectionObserver((entries) => this.#handleEntries(entries), { threshold: THRESHOLD });
  readonly #check = (): void => this.#handleEntries([]);
  /** The post hash for each observed bubble. */
  #hashes: ReadonlyMap<Element, string> = new Map();
  /** The chat's visibility: `outside` the window or a clipping ancestor, inside but `invisible`, or `shown`. */
  #state: "outside" | "invisible" | "shown" = "outside";
  /** The bubbles that are within the viewport, but were covered by another element when last checked. */
  readonly #covered = new Set<Element>();
  #poll: ReturnType<typeof setTimeout> | undefined;

  /** Starts observing `frame`, the chat's scroll container. */
  constructor(frame: HTMLElement, listener: PostVisibilityListener) {
    this.#frame = frame;
    this.#listener = listener;
    this.#observer.observe(frame);
    frame.ownerDocument.addEventListener("visibilitychange", this.#check);
  }

  /** Observes exactly the posts of `rows`. */
  observe(rows: readonly Row[]): void {
    const posts = findPosts(this.#frame, new Set(rows.map(({ key }) => key)));
    const next = new Map<Element, string>();
    for (const { key, hash } of rows) {
      const bubble = posts.get(key)?.querySelector(".conclave-bubble");
      if (bubble) next.set(bubble, hash);
    }
    // A bubble whose post was replaced has a new hash, and must be reported again.
    for (const [bubble, hash] of this.#hashes)
      if (next.get(bubble) !== hash) {
        this.#observer.unobserve(bubble);
        this.#covered.delete(bubble);
      }
    for (const [bubble, hash] of next) if (this.#hashes.get(bubble) !== hash) this.#observer.observe(bubble);
    this.#hashes = next;
  }

  stop(): void {
    // An app's tests may stub the observer without `takeRecords`.
    this.#observer.takeRecords?.();
    this.#observer.disconnect();
    this.#frame.ownerDocument.removeEventListener("visibilitychange", this.#check);
    clearTimeout(this.#poll);
  }

  #handleEntries(entries: readonly IntersectionObserverEntry[]): void {
    const before = this.#state;
    const isTabHidden = this.#frame.ownerDocument.hidden;
    const ofFrame = entries.findLast(({ target }) => target === this.#frame);
    if (ofFrame ? !intersects(ofFrame) : before === "outside") this.#state = "outside";
    else this.#state = !isTabHidden && isPainted(this.#frame) && !isViewerOpen() ? "shown" : "invisible";

    const visibilities = this.#state === "shown" ? entries.flatMap((entry) => this.#toVisibility(entry) ?? []) : [];
    clearTimeout(this.#poll);
    const mustPoll = this.#state === "shown" ? this.#covered.size > 0 : this.#state === "invisible" && !isTabHidden;
    if (mustPoll) this.#poll = setTimeout(this.#check, POLL_MS);
    if (this.#state !== "shown") return this.#listener.onHidden();
    // Entries were discarded while the chat was hidden, and an observer never repeats them, so observe each bubble
    // afresh. A poll, which has no entries, does the same for the covered bubbles.
    for (const bubble of this.#hashes.keys())
      if (before !== "shown" || (entries.length === 0 && this.#covered.has(bubble))) {
        this.#observer.unobserve(bubble);
        this.#observer.observe(bubble);
      }
    this.#listener.onShown(visibilities);
  }

  /** Returns what to report for an entry, or `undefined` if it is not for a post, or its post is still covered. */
  #toVisibility(entry: IntersectionObserverEntry): PostVisibility | undefined {
    const { target, intersectionRect } = entry;
    const hash = this.#hashes.get(target);
    const wasCovered = this.#covered.delete(target);
    if (hash === undefined) return undefined;
    // An app's tests may stub the observer with entries that have no `intersectionRect`.
    if (!intersects(entry) || !intersectionRect || !isCovered(this.#frame, intersectionRect))
      return { hash, isOnScreen: intersects(entry) };
    this.#covered.add(target);
    return wasCovered ? undefined : { hash, isOnScreen: false };
  }
}
