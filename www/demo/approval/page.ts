/** Lets a visitor try an approval: the agent's call, the team's cards, and the receipt. Start at `ApprovalPage.#ask`. */
import { type ApprovalResult, findApproval, requestApproval, withdrawApproval } from "@conclave/approvals";

import { element } from "../../shared/dom.js";
import { withAccess } from "../access.js";
import { showFailure } from "../alert.js";
import { action, hint } from "../controls.js";
import { seats } from "../start.js";
import { CallView, refund } from "./call.js";
import { type Cast, openCast, ROLES, TEAM } from "./cast.js";
import { ReceiptView } from "./receipt.js";
import { TeamView } from "./team.js";

/** An asker gets no event for a single decision. So the page reads the shop's store this often, while a request is open. */
const POLL_MS = 300;

/** Anybody can send a link, and a registration is permanent. So the endpoints open only after a click. */
export function showApproval(content: HTMLElement): void {
  const open = async (): Promise<void> => {
    const cast = await withAccess(openCast);
    content.replaceChildren(new ApprovalPage(cast, new TeamView(cast)).element);
    content.focus({ preventScroll: true });
  };
  const label = "Let the shop ask";
  const start = action(label, "try-approval", async () => {
    start.textContent = "Opening…";
    await open().finally(() => (start.textContent = label));
  });
  start.className = "primary";
  const invitation = element(
    "section",
    { class: "alone" },
    seats(ROLES.map((role) => ({ label: role, tag: role === "Shop" ? "agent" : "you" }))),
    element("h1", {}, "Approve a refund. ", element("br"), "Try to forge the receipt."),
    element(
      "p",
      {},
      "A shop’s agent asks a team of three. You decide for them, and get a receipt that anybody can check.",
    ),
    start,
    hint("No account needed. The first visit registers four random names."),
  );
  content.replaceChildren(element("div", { class: "start" }, invitation));
}

class ApprovalPage {
  readonly element: HTMLElement;
  readonly #cast: Cast;
  readonly #team: TeamView;
  readonly #call = new CallView();
  readonly #receipt = element("div");

  /** Builds the page, and makes the first request. */
  constructor(cast: Cast, team: TeamView) {
    this.#cast = cast;
    this.#team = team;
    this.element = element(
      "div",
      { class: "approval" },
      element("h1", {}, "A shop’s agent asks before it pays"),
      step("The agent asks", "One call waits for the outcome.", this.#call.element),
      step("The team decides", "You play all three. Each sees the package’s own card, as in your app.", team.element),
      step("Anybody checks the receipt", "The check needs only the file and the server’s fingerprint.", this.#receipt),
      hint(
        "All four run in this page, each with its own key, and talk only through the server. " +
          "In an app, the agent runs on a server, and each person has a login.",
      ),
    );
    void this.#ask(2);
  }

  /** Runs one request from the call to its receipt, and then offers the next one. */
  async #ask(need: number): Promise<void> {
    const shop = this.#cast.Shop;
    const to = TEAM.map((role) => this.#cast[role].address);
    const options = refund(need);
    this.#call.begin(to, options);
    this.#team.follow(options.key);
    this.#receipt.replaceChildren(
      element("p", { class: "awaited" }, "The receipt appears when the request has ended."),
    );
    try {
      const result = await this.#showProgress(options.key, requestApproval(shop, to, options));
      this.#call.end(result);
      const receipt = await ReceiptView.of(await result.receipt(), await shop.registryKey());
      this.#receipt.replaceChildren(receipt.element);
    } catch (failure) {
      this.#call.fail();
      this.#receipt.replaceChildren(element("p", { class: "awaited" }, "There is no receipt, because of an error."));
      showFailure(failure);
    }
    this.#call.offer(
      action("Ask again", "ask-again", () => void this.#ask(2)),
      action("Let one person decide and edit", "ask-one", () => void this.#ask(1)),
    );
  }

  /** Shows what the shop knows of the request, until the call returns. Only a stored request can be withdrawn. */
  async #showProgress(key: string, call: Promise<ApprovalResult>): Promise<ApprovalResult> {
    const withdraw = action("Withdraw the request", "withdraw", () => withdrawApproval(this.#cast.Shop, key));
    withdraw.disabled = true;
    this.#call.offer(withdraw);
    for (;;) {
      const result = await Promise.race([call, new Promise<void>((resolve) => setTimeout(resolve, POLL_MS))]);
      const asked = await findApproval(this.#cast.Shop, key);
      withdraw.disabled = asked === undefined;
      if (asked !== undefined) this.#call.update(asked);
      if (result !== undefined) return result;
    }
  }
}

function step(title: string, about: string, body: HTMLElement): HTMLElement {
  return element("section", {}, element("header", {}, element("h2", {}, title), hint(about)), body);
}
