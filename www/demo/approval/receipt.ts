/** Shows what a receipt's file says beside the checker's verdict on it, and lets the visitor tamper with the file. */
import type { Ed25519Jwk } from "@conclave/client";
import { checkFile } from "@conclave/approvals/verify";
import { fingerprintOf } from "@conclave/client/verify";

import { download, element } from "../../shared/dom.js";
import { verdictView } from "../../verify/views.js";
import { action } from "../controls.js";
import { faceOf, labelOf } from "./cast.js";

/** The fields of apps/approvals/docs/receipt-format.md that are shown here. */
interface Contents {
  readonly request: Statement<{ input: { euros: number } }>;
  readonly decisions: readonly Statement<{ verdict: string; edit: { euros: number } | null }>[];
  readonly outcome: Statement<{ outcome: string }>;
}

interface Statement<Payload = unknown> {
  readonly jws: string;
  readonly payload: Payload & { readonly by: string; readonly kind: string };
}

const FORGED_EUROS = 4000;
const FORGERY = `You raised the amount to ${FORGED_EUROS} euros, and left every signature as it was. The checker says:`;
const SIGNATURE_CHARACTERS = 10;

export class ReceiptView {
  readonly element: HTMLElement;
  readonly #original: string;
  readonly #fingerprint: string;
  readonly #statements = element("ul", { class: "statements", "data-testid": "statements" });
  readonly #verdict = element("div", { class: "check", "aria-live": "polite" });
  readonly #link = element("a", { target: "_blank" }, "Open it in the verify page");
  readonly #tamper = action("", "tamper", () =>
    this.#show(this.#text === this.#original ? forged(this.#text) : this.#original),
  );
  /** The file as it is shown now. */
  #text = "";

  /** `key` comes from the server, never from the file. */
  static async of(receipt: Blob, key: Ed25519Jwk): Promise<ReceiptView> {
    const view = new ReceiptView(await receipt.text(), await fingerprintOf(key));
    await view.#show(view.#original);
    return view;
  }

  private constructor(original: string, fingerprint: string) {
    this.#original = original;
    this.#fingerprint = fingerprint;
    const save = action("Download", "download", () => download(fileOf(this.#text), "receipt.json"));
    this.#tamper.className = "primary";
    this.element = element(
      "div",
      { class: "evidence" },
      element("div", { class: "card" }, this.#statements, element("div", { class: "row" }, this.#tamper, save)),
      this.#verdict,
      element(
        "p",
        { class: "hint" },
        this.#link,
        ", which asks for this server’s fingerprint: ",
        element("code", { "data-testid": "fingerprint" }, fingerprint),
      ),
    );
  }

  /** The checker gets only the file and the fingerprint. It is not told whether the file was changed. */
  async #show(text: string): Promise<void> {
    const file = fileOf(text);
    const report = await checkFile(file, { key: this.#fingerprint });
    this.#text = text;
    const verdict = verdictView(file, report);
    if (report.technical !== undefined)
      verdict.append(element("p", { class: "note" }, element("code", {}, report.technical)));
    const isOriginal = text === this.#original;
    this.#verdict.replaceChildren(...(isOriginal ? [] : [element("p", { class: "card" }, FORGERY)]), verdict);
    this.#statements.replaceChildren(...rowsOf(contentsOf(text), contentsOf(this.#original)));
    this.#tamper.textContent = isOriginal ? "Tamper with it" : "Undo the change";
    URL.revokeObjectURL(this.#link.hash.slice(1));
    this.#link.href = `/verify/#${URL.createObjectURL(file)}`;
  }
}

const fileOf = (text: string): File => new File([text], "receipt.json", { type: "application/json" });
const contentsOf = (text: string): Contents => JSON.parse(text) as Contents;

/** Raises the amount. The keys keep their order, so the file still has the form of a receipt. */
function forged(text: string): string {
  const contents = contentsOf(text);
  contents.request.payload.input.euros = FORGED_EUROS;
  return JSON.stringify(contents);
}

function rowsOf({ request, decisions, outcome }: Contents, original: Contents): HTMLElement[] {
  const signed = original.request.payload.input.euros;
  const euros = request.payload.input.euros;
  const amount =
    euros === signed ? [`${euros}`] : [element("del", {}, `${signed}`), " ", element("ins", {}, `${euros}`)];
  return [
    row(request, "euros: ", ...amount),
    ...decisions.map((one) =>
      row(one, one.payload.verdict, one.payload.edit ? `, euros: ${one.payload.edit.euros}` : ""),
    ),
    row(outcome, outcome.payload.outcome),
  ];
}

function row({ jws, payload: { by, kind } }: Statement, ...says: readonly (Node | string)[]): HTMLElement {
  const signature = jws.split("..")[1]?.slice(0, SIGNATURE_CHARACTERS);
  return element(
    "li",
    {},
    faceOf(labelOf(by)),
    element("strong", {}, `${labelOf(by)}’s ${kind}`),
    element("code", {}, ...says),
    element("span", { class: "hint" }, "signature ", element("code", {}, `${signature}…`)),
  );
}
