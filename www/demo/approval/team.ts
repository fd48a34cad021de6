/** The team's side: each member's card, drawn from that member's own list of requests. */
import { approvals } from "@conclave/approvals";
import { ApprovalCard } from "@conclave/approvals/react";
import { createElement as h } from "react";
import { createRoot } from "react-dom/client";

import { element } from "../../shared/dom.js";
import { type Cast, faceOf, labelOf, TEAM } from "./cast.js";

/** The card's own sentence says that the person may leave. Here the agent would leave too. */
const WORDS = { party: labelOf, whenSent: "The request now waits for the rest of the team." };

export class TeamView {
  // The tab stop lets a keyboard scroll the row in a narrow window.
  readonly element = element("div", { class: "team", role: "group", "aria-label": "The team’s cards", tabindex: "0" });
  readonly #renderers: (() => void)[] = [];
  #key: string | undefined;

  constructor(cast: Cast) {
    for (const role of TEAM) {
      const list = approvals(cast[role], { from: [cast.Shop.address] });
      const place = element("div");
      const root = createRoot(place);
      const render = (): void => {
        const request = list.get().requests.find(({ key }) => key === this.#key);
        root.render(
          request ? h(ApprovalCard, { request, words: WORDS }) : h("p", { className: "awaited" }, "No request yet."),
        );
      };
      list.subscribe(render);
      this.#renderers.push(render);
      const name = element("p", {}, faceOf(role), element("strong", {}, `${role}’s device`));
      this.element.append(element("div", { role: "group", "aria-label": role }, name, place));
    }
  }

  /** Shows the request with this key on each device, as soon as it has arrived there. */
  follow(key: string): void {
    this.#key = key;
    for (const render of this.#renderers) render();
    this.element.scrollLeft = 0;
  }
}
