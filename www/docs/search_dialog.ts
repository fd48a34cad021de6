/**
 * The search dialog. `/` or Ctrl-K opens it, the arrow keys select a result, Enter opens the result, and Escape closes
 * the dialog.
 */
import { byId, element, setAttribute, setText } from "../shared/dom.js";
import { type Hit, loadSearch, type Search } from "./search_index.js";

const EXCERPT_CHARACTERS = 150;
const LEAD_CHARACTERS = 40;

const dialog = byId("search-dialog") as HTMLDialogElement;
const input = byId("search-input") as HTMLInputElement;
const results = byId("search-results");
const status = byId("search-status");

let loading: Promise<Search> | undefined;
let options: HTMLAnchorElement[] = [];
let chosen = 0;

function renderHit({ id, page, title, text, terms }: Hit, at: number): HTMLAnchorElement {
  // Search terms contain only letters and digits, so they need no escaping in a regular expression.
  const words = new RegExp(`(?<![a-z])(${terms.join("|")})(?![a-z])`, "i");
  const highlightTerms = (plain: string) =>
    plain.split(words).map((part, index) => (index % 2 === 1 ? element("mark", {}, part) : part));
  const start = text.lastIndexOf(" ", text.search(words) - LEAD_CHARACTERS) + 1;
  const end = `${text} `.lastIndexOf(" ", start + EXCERPT_CHARACTERS);
  return element(
    "a",
    { href: id, id: `search-result-${at}`, role: "option", tabindex: "-1" },
    page === title ? null : element("small", {}, page),
    element("strong", {}, ...highlightTerms(title)),
    element(
      "span",
      {},
      start > 0 ? "… " : null,
      ...highlightTerms(text.slice(start, end)),
      end < text.length ? " …" : null,
    ),
  );
}

function choose(at: number): void {
  chosen = at;
  options.forEach((option, index) => option.setAttribute("aria-selected", String(index === at)));
  setAttribute(input, "aria-activedescendant", options[at]?.id);
  options[at]?.scrollIntoView({ block: "nearest" });
}

async function update(): Promise<void> {
  if (loading === undefined) setText(status, "Loading…");
  // Expected: the search data failed to download. The status line reports this below.
  const search = await (loading ??= loadSearch()).catch(() => undefined);
  if (search === undefined) {
    loading = undefined;
    return setText(status, "Search could not be loaded. Check your connection, then type to try again.");
  }
  const query = input.value.trim();
  options = search(query).map(renderHit);
  results.replaceChildren(...options);
  input.setAttribute("aria-expanded", String(options.length > 0));
  choose(0);
  if (options.length > 0) setText(status, `${options.length} shown. Use ↑ and ↓ to select, and Enter to open.`);
  else setText(status, query === "" ? "Type a question, a setting or an error code." : `Nothing found for “${query}”.`);
}

function open(): void {
  dialog.showModal();
  input.select();
  void update();
}

function onInputKey(event: KeyboardEvent): void {
  if (event.isComposing || options.length === 0) return;
  if (event.key === "Enter") options[chosen]?.click();
  else if (event.key === "ArrowDown") choose((chosen + 1) % options.length);
  else if (event.key === "ArrowUp") choose((chosen + options.length - 1) % options.length);
  else return;
  event.preventDefault();
}

/** Registers the search dialog's click and keyboard handlers. The search data is loaded when the dialog first opens. */
export function startSearch(): void {
  byId("search-open").addEventListener("click", open);
  input.addEventListener("input", update);
  input.addEventListener("keydown", onInputKey);
  dialog.addEventListener("click", ({ target }) => {
    // A click on the backdrop has the dialog as its target.
    if (target === dialog || (target as Element).closest("a, button")) dialog.close();
  });
  addEventListener("keydown", (event) => {
    if (dialog.open || event.key !== (event.ctrlKey || event.metaKey ? "k" : "/")) return;
    event.preventDefault();
    open();
  });
}
