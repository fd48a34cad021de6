/**
 * Makes the scripted member Ben forge a post in the visitor's name, and shows what each member's endpoint reports about
 * it.
 */
import type { RejectionEvent } from "@conclave/client";
import { Backend } from "@conclave/client/backend";

import { element, setText } from "../../shared/dom.js";
import { deploymentOptions } from "../access.js";
import { addressFor, ROLE_DETAILS, type Role, ROLES, roomAddress, storeFor } from "./roles.js";
import type { Playground } from "./playground.js";

const FORGER = "/demo/forger/main.js";
const TEXT = "I’ll pay 1,000 for the bike.";

const EXPLANATIONS = {
  ben: "Ben named you as the author, and signed as himself.",
  guest: "Ben also named you as the signer, but he has only his own key.",
};

/** The member that the forged message names as its signer. */
export type Signer = keyof typeof EXPLANATIONS;

/**
 * The maximum number of recent rejections to keep, and likewise of rows that show a member's verdict. Rejections are
 * kept because they can arrive before the publish response, and rows are kept so that a later rejection can fill them
 * in.
 */
const KEPT_MAX = 64;

export class Forgeries {
  readonly #playground: Playground;
  #rejections: { role: Role; event: RejectionEvent }[] = [];
  #rows: { role: Role; sequenceId: string; verdict: HTMLElement }[] = [];

  constructor(playground: Playground) {
    this.#playground = playground;
    playground.onRejection = (role, event) => {
      this.#rejections = [...this.#rejections, { role, event }].slice(-KEPT_MAX);
      this.#render();
    };
  }

  /** Publishes a forged post. Returns a card for the chat that updates as each member rejects the post. */
  async forge(signer: Signer): Promise<HTMLElement> {
    const ben = this.#playground.present.get("ben");
    if (ben === undefined) throw new Error("Ben is away. Bring him back first.");
    const { forge } = (await import(FORGER)) as typeof import("../forger/main.js");
    const backend = await Backend.connect(deploymentOptions());
    const sequenceId = await forge(backend, ben, storeFor("ben"), roomAddress(), {
      author: addressFor("guest"),
      sender: addressFor(signer),
      text: TEXT,
    });
    const rows = ROLES.filter((role) => role !== "ben").map((role) => {
      const verdict = element("span", { "data-testid": `verdict-${role}` }, "no answer yet");
      return { role, sequenceId, verdict };
    });
    this.#rows = [...this.#rows, ...rows].slice(-KEPT_MAX);
    this.#render();
    const items = rows.map(({ role, verdict }) =>
      element(
        "li",
        { "aria-atomic": "true" },
        element("p", {}, element("strong", {}, ROLE_DETAILS[role].label), ": ", verdict),
      ),
    );
    return element(
      "div",
      { class: "forgery", "data-testid": "forgery" },
      element("strong", {}, "Ben forged a post in your name"),
      element("s", {}, TEXT),
      element("p", {}, `${EXPLANATIONS[signer]} The server cannot read posts, so it passed this one on.`),
      element("ul", { "aria-live": "polite" }, ...items),
      element(
        "p",
        { class: "hint" },
        "Each member checks for itself. A refused post is never signed or added to the history.",
      ),
    );
  }

  #render(): void {
    for (const { role, sequenceId, verdict } of this.#rows) {
      const rejection = this.#rejections.find((one) => one.role === role && one.event.sequenceId === sequenceId);
      if (rejection !== undefined) setText(verdict, `refused, because ${rejection.event.detail}.`);
    }
  }
}
