import { type Address, type Conversation, contentText, type Endpoint } from "@conclave/client";

import { element, setAttribute, setText } from "../shared/dom.js";
import { nameOf, othersIn } from "./addresses.js";
import { avatar, labelOf, titleOf } from "./people.js";

const PREVIEW_LENGTH_MAX = 80;

interface Item {
  readonly button: HTMLElement;
  readonly preview: HTMLElement;
  readonly badge: HTMLElement;
  /** The number of posts when the preview was read. */
  posts: number;
}

/** Lists the conversations, each with its last post and its number of unread posts. Items are updated in place, to keep the focus. */
export class ConversationList {
  readonly element = element("ul", { class: "conversations", "data-testid": "conversations" });
  readonly #items = new Map<Address, Item>();
  readonly #endpoint: Endpoint;
  readonly #choose: (address: Address) => void;

  constructor(endpoint: Endpoint, choose: (address: Address) => void) {
    this.#endpoint = endpoint;
    this.#choose = choose;
  }

  render(
    conversations: readonly Conversation[],
    shown: Address | undefined,
    unread: ReadonlyMap<Address, number>,
  ): void {
    if (shown !== undefined) this.#item(shown);
    // Reading fails when the endpoint has closed. A damaged history is reported when its conversation is opened.
    for (const conversation of conversations) this.#preview(conversation).catch(() => undefined);
    for (const [address, { button, badge }] of this.#items) {
      const count = unread.get(address) ?? 0;
      setAttribute(button, "aria-current", address === shown && "true");
      badge.hidden = count === 0;
      badge.replaceChildren(String(count), element("span", { class: "visually-hidden" }, " unread"));
    }
  }

  async #preview({ address, posts }: Conversation): Promise<void> {
    const item = this.#item(address);
    if (item.posts >= posts) return;
    item.posts = posts;
    const [last] = (await this.#endpoint.history(address, { after: posts - 1, limit: 1 })).entries;
    if (last === undefined || item.posts !== posts) return;
    setText(
      item.preview,
      `${labelOf(nameOf(last.author), this.#endpoint.name)}: ${contentText(last.content).slice(0, PREVIEW_LENGTH_MAX)}`,
    );
  }

  #item(address: Address): Item {
    const known = this.#items.get(address);
    if (known !== undefined) return known;
    const own = this.#endpoint.name;
    const preview = element("span", { class: "hint" }, "No posts yet");
    const badge = element("span", { class: "badge", "data-testid": "unread" });
    const button = element(
      "button",
      { type: "button", "data-testid": "conversation-item", "data-address": address },
      element(
        "span",
        { class: "faces" },
        ...othersIn(address, own)
          .slice(0, 2)
          .map((name) => avatar(name)),
      ),
      element("span", { class: "lines" }, element("strong", {}, titleOf(address, own)), preview),
      badge,
    );
    button.addEventListener("click", () => this.#choose(address));
    this.element.append(element("li", {}, button));
    const item = { button, preview, badge, posts: 0 };
    this.#items.set(address, item);
    return item;
  }
}
