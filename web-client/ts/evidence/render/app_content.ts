/**
 * Renders what an app adds to a report: display names, statements and links. None of it is signed, and users often
 * choose their own display names, so each item has a dashed frame and a label that its text cannot remove.
 */
import { toUserId } from "../../rules/addresses.js";
import { markHidden } from "../../rules/content/hidden_text.js";
import { invalidOptionsError } from "../../rules/errors.js";
import type { Member } from "../../rules/evidence/history_lines.js";
import type { ReportedFile } from "../attachment_matching.js";
import { looksAlike } from "../lookalike_names.js";
import type { Report } from "../report.js";
import { element, untrustedText } from "./dom.js";
import type { AppStatement, RenderOptions } from "./options.js";

/** The maximum length of a display name, in code points. It keeps a name from pushing its label out of sight. */
const NAME_LENGTH_MAX = 60;

const LINK_PROTOCOLS = ["https:", "http:", "blob:"];

const label = (text: string): HTMLElement => element("span", { class: "report-label" }, text);

const signedId = ({ user, agent }: Member): string => (user ? toUserId(user) : agent.slice("agent:".length));

/** Returns whether a display name looks like `id`, or contains an email address that does. */
function imitates(name: string, id: string): boolean {
  const emails = name.match(/[\p{L}\p{M}\p{N}\p{Cf}@._+-]+/gu)?.filter((word) => word.includes("@")) ?? [];
  return [name, ...emails].some((text) => looksAlike(id, text));
}

/** Returns a display name as one short line, without the double quotes that could appear to end it. */
function toSingleLine(name: string): string {
  const characters = [...name.replace(/\s+/g, " ").trim()];
  const shortened = characters.slice(0, NAME_LENGTH_MAX).join("") + (characters.length > NAME_LENGTH_MAX ? "…" : "");
  return markHidden(shortened.replace(/["“”„‟″＂]/g, "'"));
}

/** Returns the URL of a link. Throws unless it can only fetch a file, unlike a `javascript:` URL. */
function checkedUrl(url: string): string {
  const link = element("a", { href: url });
  if (typeof url === "string" && LINK_PROTOCOLS.includes(link.protocol)) return link.href;
  throw invalidOptionsError("`attachmentUrl` must return a relative, https:, http: or blob: URL, or undefined");
}

/** The app's additions to one report. The constructor throws `invalid-options` for an unsafe link. */
export class AppContent {
  readonly #members: readonly Member[];
  readonly #names: NonNullable<RenderOptions["names"]>;
  /** The statements by message number. Those about the whole file are under `undefined`. */
  readonly #statements = new Map<number | undefined, AppStatement[]>();
  readonly #urls = new Map<ReportedFile, string>();

  constructor({ result, files }: Report, { names = {}, statements = [], attachmentUrl }: RenderOptions) {
    this.#members = result?.members ?? [];
    this.#names = names;
    for (const statement of statements) {
      const group = this.#statements.get(statement.message) ?? [];
      group.push(statement);
      this.#statements.set(statement.message, group);
    }
    for (const file of files) {
      const url = attachmentUrl?.(file);
      if (url !== undefined) this.#urls.set(file, checkedUrl(url));
    }
  }

  /** Renders a member's display name, if the app gave one. */
  nameView(member: Member): HTMLElement | undefined {
    const given = this.#names[member.user ?? member.agent] ?? this.#names[member.agent] ?? "";
    const name = toSingleLine(given);
    if (name === "") return undefined;
    const isImitation = this.#members.some(
      (other) => (other.user ?? other.agent) !== (member.user ?? member.agent) && imitates(given, signedId(other)),
    );
    return element(
      "span",
      { class: "report-app", "data-testid": "app-name" },
      label("Name in the app (not signed): "),
      ...(isImitation
        ? [label("withheld, because it looks like another member's ID")]
        : ["“", element("bdi", {}, name), "”"]),
    );
  }

  /** Renders the statements about a message, or those about the whole file if `message` is omitted. */
  statementsView(message?: number): HTMLElement | undefined {
    const statements = this.#statements.get(message);
    if (statements === undefined) return undefined;
    const items = statements.map(({ text, isWarning }) =>
      element("li", { "data-testid": "app-statement", class: isWarning && "report-urgent" }, untrustedText(text)),
    );
    return element("div", { class: "report-app" }, label("The app says (not signed): "), element("ul", {}, ...items));
  }

  /** Returns whether a statement about a message is a warning. */
  warnsAbout(message: number): boolean {
    return this.#statements.get(message)?.some(({ isWarning }) => isWarning) ?? false;
  }

  /** Renders a link that saves the app's copy of an attachment under `name`, if the app has one. */
  linkView(file: ReportedFile | undefined, name: string): HTMLElement | undefined {
    const href = file && this.#urls.get(file);
    if (href === undefined) return undefined;
    return element(
      "a",
      { class: "report-app report-screen", href, download: name, rel: "noreferrer" },
      "Download the app's copy",
    );
  }
}
