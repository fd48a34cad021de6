/**
 * Detects which posts are on screen. A page can scale, clip or hide a chat, or scroll it out of view, so only the
 * browser can tell. The class watches each post's bubble with an `IntersectionObserver`, and adds the checks that the
 * observer omits: `visibility`, `opacity`, a hidden tab, and a picture viewer covering the chat.
 */
import { isViewerOpen } from "../open_picture_viewers.js";
import type { PostVisibility } from "../rules/read_progress.js";

/**
 * The visible fraction that counts as being on the screen. It is small enough for one pixel of a very tall post, but
 * not 0, which would also count an element that only touches an edge.
 */
const THRESHOLD = 0.000_01;
/**
 * How often to check whether an invisible chat has become visible. No event fires when an ancestor's `visibility` or
 * `opacity` changes.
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

export class PostVisibilityObserver {
  readonly #frame: HTMLElement;
  readonly #listener: PostVisibilityListener;
  readonly #observer = new IntersectionObserver((entries) => this.#handleEntries(entries), { threshold: THRESHOLD });
  readonly #check = (): void => this.#handleEntries([]);
  /** The post hash for each observed bubble. */
  #hashes: ReadonlyMap<Element, string> = new Map();
  /** The chat's visibility: `outside` the window or a clipping ancestor, inside but `invisible`, or `shown`. */
  #state: "outside" | "invisible" | "shown" = "outside";
  #poll: ReturnType<typeof setTimeout> | undefined;

  /** Starts observing `frame`, the chat's scroll container. */
  constructor(frame: HTMLElement, listener: PostVisibilityListener) {
    this.#frame = frame;
    this.#listener = listener;
    this.#observer.observe(frame);
    frame.ownerDocument.addEventListener("visibilitychange", this.#check);
  }

  /** Observes exactly those rendered posts whose hashes are in `hashes`. */
  observe(hashes: ReadonlySet<string>): void {
    const next = new Map<Element, string>();
    for (const bubble of hashes.size > 0
      ? this.#frame.querySelectorAll<HTMLElement>(".conclave-bubble[data-hash]")
      : []) {
      const { hash = "" } = bubble.dataset;
      if (hashes.has(hash)) next.set(bubble, hash);
    }
    // A bubble whose post was replaced has a new hash, and must be reported again.
    for (const [bubble, hash] of this.#hashes) if (next.get(bubble) !== hash) this.#observer.unobserve(bubble);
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

    clearTimeout(this.#poll);
    if (this.#state === "invisible" && !isTabHidden) this.#poll = setTimeout(this.#check, POLL_MS);
    if (this.#state !== "shown") return this.#listener.onHidden();
    // Entries were discarded while the chat was hidden, and an observer never repeats them, so observe each bubble
    // afresh.
    if (before !== "shown")
      for (const bubble of this.#hashes.keys()) {
        this.#observer.unobserve(bubble);
        this.#observer.observe(bubble);
      }
    this.#listener.onShown(
      entries.flatMap((entry) => {
        const hash = this.#hashes.get(entry.target);
        return hash === undefined ? [] : { hash, isOnScreen: intersects(entry) };
      }),
    );
  }
}
