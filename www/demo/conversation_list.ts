import type { Address } from "@conclave/client";
import type { ConversationSummary } from "@conclave/client/app";

import { arrange, element, setAttribute, setText } from "../shared/dom.js";
import { nameOf, othersIn } from "./addresses.js";
import { avatar, labelOf, titleOf } from "./people.js";
import { setTime } from "./time.js";

const PREVIEW_LENGTH_MAX = 80;

/** What the list shows of a conversation. */
export type ListedConversation = Pick<ConversationSummary, "address" | "last" | "unread">;

/** Updates a conversation's item, and returns it. */
type Item = (listed: ListedConversation, isShown: boolean) => HTMLElement;

/** Lists the conversations, each with its last post and its number of unread posts. Items are updated in place, to keep the focus. */
export class ConversationList {
  readonly element = element("ul", { class: "conversations", "data-testid": "conversations" });
  readonly #items = new Map<Address, Item>();
  readonly #own: string;
  readonly #choose: (address: Address) => void;

  constructor(own: string, choose: (address: Address) => void) {
    this.#own = own;
    this.#choose = choose;
  }

  render(conversations: readonly ListedConversation[], shown: Address | undefined): void {
    const items = conversations.map((listed) => {
      const item = this.#items.get(listed.address) ?? this.#createItem(listed.address);
      this.#items.set(listed.address, item);
      return item(listed, listed.address === shown);
    });
    arrange(this.element, items);
  }

  #createItem(address: Address): Item {
    const preview = element("span", { class: "hint" });
    const time = element("time", { class: "hint" });
    const badge = element("span", { class: "badge", "data-testid": "unread" });
    const faces = othersIn(address, this.#own).slice(0, 2);
    const button = element(
      "button",
      { type: "button", "data-testid": "conversation-item", "data-address": address },
      element("span", { class: "faces" }, ...faces.map((name) => avatar(name))),
      element("strong", {}, titleOf(address, this.#own)),
      time,
      preview,
      badge,
    );
    button.addEventListener("click", () => this.#choose(address));
    const item = element("li", {}, button);
    return ({ last, unread }, isShown) => {
      const text = last && `${labelOf(nameOf(last.author), this.#own)}: ${last.text || "a file"}`;
      setText(preview, text?.slice(0, PREVIEW_LENGTH_MAX) ?? "No posts yet");
      // A line has room for one time.
      setTime(time, last && { ...last, at: last.receivedAt ?? last.at });
      setAttribute(button, "aria-current", isShown && "true");
      badge.hidden = unread === 0;
      badge.replaceChildren(String(unread), element("span", { class: "visually-hidden" }, " unread"));
      return item;
    };
  }
}
