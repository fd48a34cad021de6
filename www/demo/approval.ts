/**
 * Lets a visitor try an approval, down to its receipt. The shop's agent and the visitor's are ordinary endpoints in this page, and
 * they talk only through the server. Start at `approvalPage`.
 */
import { Endpoint } from "@conclave/client";
import { type Approval, approvals, submitApproval, valueElement, withdrawApproval } from "@conclave/client/app";
import { fingerprintOf } from "@conclave/client/verify";

import { element } from "../shared/dom.js";
import { deployment } from "./access.js";
import { showFailure } from "./alert.js";
import { action, hint } from "./controls.js";
import { DrawnNames, isNameLost } from "./drawn_names.js";

const EUROS = 80;
const LOWER_EUROS = 50;

const STATUS_TEXTS: Record<Exclude<Approval["status"], "open">, string> = {
  sending: "Sending your decision…",
  sent: "Your decision is sent.",
  approved: "You have approved it.",
  edited: `You have approved only ${LOWER_EUROS} euros.`,
  rejected: "You have rejected it.",
  withdrawn: "The shop has withdrawn it.",
  expired: "It has expired.",
  disputed: "The shop has signed two different outcomes.",
  unknown: "Its outcome is not known here.",
};

const names = new DrawnNames("conclave-approval");

/** Opens both agents, and returns the page with the shop's first request on its way. */
export async function approvalPage(): Promise<HTMLElement> {
  const [shop, visitor] = await openAgents(true);
  const list = approvals(visitor, { from: [shop.address] });
  const place = element("div", { "aria-live": "polite" }, hint("The shop is asking…"));
  let key = "";
  const ask = async (): Promise<void> => {
    key = `refund-${crypto.randomUUID()}`;
    await submitApproval(shop, visitor.address, {
      key,
      text: "Refund order 7? The parcel was lost.",
      input: { euros: EUROS },
      editable: { euros: { type: "number", minimum: 1, maximum: EUROS } },
    });
  };
  let shown: RequestCard | undefined;
  list.subscribe(() => {
    const request = list.get().requests.find((one) => one.key === key);
    if (request === undefined) return;
    if (shown?.id !== request.id) {
      shown = new RequestCard(request, () => withdrawApproval(shop, request.key), ask);
      place.replaceChildren(shown.element);
    }
    shown.update(request);
  });
  await ask();
  return element(
    "div",
    { class: "start approval" },
    element("h1", {}, "A shop’s agent asks you"),
    place,
    element(
      "p",
      { class: "hint" },
      "The check of a receipt asks for this server’s fingerprint: ",
      element("code", { "data-testid": "fingerprint" }, await fingerprintOf(await visitor.registryKey())),
    ),
    hint(
      "Both agents run in this page, each with its own key. In an app, the agent runs on a server, and you have a login.",
    ),
  );
}

async function openAgents(mayRename: boolean): Promise<[shop: Endpoint, visitor: Endpoint]> {
  if (!names.exist()) names.draw();
  const open = (prefix: string) => Endpoint.open({ ...deployment(), name: names.of(prefix) });
  let visitor: Endpoint | undefined;
  try {
    visitor = await open("visitor");
    return [await open("shop-agent"), visitor];
  } catch (failure) {
    await visitor?.close();
    if (!(mayRename && isNameLost(failure))) throw failure;
    names.draw();
    return openAgents(false);
  }
}

/** One request: first with its buttons, and then with its outcome and its receipt. */
class RequestCard {
  readonly id: string;
  readonly element: HTMLElement;
  readonly #choices: HTMLFieldSetElement;
  readonly #status = element("p", { role: "status", "data-testid": "approval-status" });
  readonly #afterwards: HTMLElement;

  constructor({ id, signed, approve, reject }: Approval, withdraw: () => unknown, askAgain: () => unknown) {
    this.id = id;
    const yes = action("Approve", "approve", () => approve());
    yes.className = "primary";
    this.#choices = element(
      "fieldset",
      {},
      element(
        "div",
        { class: "row" },
        yes,
        action(`Approve only ${LOWER_EUROS} euros`, "approve-less", () => approve({ edit: { euros: LOWER_EUROS } })),
        action("Reject", "reject", () => reject()),
        action("Let the shop withdraw it", "withdraw", withdraw),
      ),
    );
    this.#afterwards = element("div", { class: "row", hidden: true }, action("Ask again", "ask-again", askAgain));
    this.element = element(
      "article",
      { class: "card" },
      element("h2", {}, valueElement(signed.text)),
      valueElement(signed.input ?? {}),
      this.#choices,
      this.#status,
      this.#afterwards,
    );
  }

  update({ status, isReady, decidedAt, receipt }: Approval): void {
    this.#choices.disabled = !isReady;
    this.#choices.hidden = status !== "open";
    this.#status.textContent = status === "open" ? "" : STATUS_TEXTS[status];
    if (decidedAt === undefined || !this.#afterwards.hidden) return;
    this.#afterwards.hidden = false;
    receipt().then((file) => this.#offer(URL.createObjectURL(file)), showFailure);
  }

  #offer(href: string): void {
    this.#afterwards.prepend(
      element("a", { class: "button primary", href: `/verify/#${href}`, target: "_blank" }, "Check the receipt"),
      element("a", { class: "button", href, download: "receipt.json" }, "Download"),
    );
  }
}
