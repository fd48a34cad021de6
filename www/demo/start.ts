import { element } from "../shared/dom.js";
import { otherMemberNames } from "./addresses.js";
import { hint } from "./controls.js";
import { avatar } from "./people.js";
import { hasStoredNames, ROLE_DETAILS, roleOf, ROLES } from "./playground/roles.js";
import { conversationFromUrl, recentAgents } from "./recent_agents.js";
import { formatList } from "./format.js";

const NAME_HINT = "3 to 32 letters (a to z), digits or hyphens. Once registered, it is yours in this browser.";

const TRUST =
  "Your key and your history live only in this browser; there is no backup. Posts are signed and encrypted. At first contact you trust " +
  "the server to give you the right key for a name: compare safety numbers to be sure. The server can see who talks to whom, can delay " +
  "posts, and supplies this page’s code.";

/**
 * Builds the start page. `enter` opens the playground, and `open` opens a named agent. Only one of these callbacks runs
 * at a time.
 */
export function startPage(
  suggestion: string,
  open: (name: string) => Promise<void>,
  enter: () => Promise<void>,
  arrive: HTMLElement,
): HTMLElement {
  const invited = conversationFromUrl();
  const wantsName = invited !== undefined || suggestion !== "";
  const input = element("input", {
    id: "name",
    name: "name",
    required: true,
    autocomplete: "off",
    autocapitalize: "none",
    spellcheck: "false",
    value: suggestion,
    "aria-describedby": "name-hint",
    "data-testid": "name-input",
  });
  const submit = element("button", { class: wantsName && "primary", "data-testid": "name-submit" }, "Open");
  const form = element(
    "form",
    { "data-testid": "name-form" },
    element("label", { for: "name" }, "Your name"),
    element("div", { class: "row" }, input, submit),
    element("p", { id: "name-hint", class: "hint" }, NAME_HINT),
  );
  let isBusy = false;
  const runWhileBusy = async (button: HTMLElement, run: () => Promise<void>) => {
    // Ignore further clicks while opening, because a second attempt would find the store locked by the first.
    if (isBusy) return;
    isBusy = true;
    const label = button.textContent;
    button.textContent = "Opening…";
    await run();
    button.textContent = label;
    isBusy = false;
  };
  const openNamed = (name: string) => runWhileBusy(submit, () => open(name));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    void openNamed(input.value);
  });
  const door = element(
    "button",
    { type: "button", class: !wantsName && "primary", "data-testid": "enter" },
    hasStoredNames() ? "Back to your room" : "Enter the room",
  );
  door.addEventListener("click", () => void runWhileBusy(door, enter));
  const [first, second] = wantsName ? (["h2", "h1"] as const) : (["h1", "h2"] as const);
  const alone = element(
    "section",
    { class: "alone" },
    playgroundMemberList(),
    element(first, {}, "Take a seat. ", element("br"), "Try to break it."),
    element(
      "p",
      {},
      "Watch each post get signed, stored and certified. Send a member away, cut off the server, and let someone lie.",
    ),
    door,
    hint("No account needed. Your first visit registers four random names."),
  );
  const named = element(
    "section",
    { class: "named card" },
    element(second, {}, invited === undefined ? "Talk to real people" : "You are invited"),
    invited === undefined
      ? null
      : element("p", {}, `Choose a name to talk to ${formatList(otherMemberNames(invited, ""))}.`),
    form,
    recentAgentList(openNamed),
    arrive,
  );
  return element("div", { class: "start" }, ...(wantsName ? [named, alone] : [alone, named]), hint(TRUST));
}

function playgroundMemberList(): HTMLElement {
  const items = ROLES.map((role, colour) => {
    const { label, tag = "guest" } = ROLE_DETAILS[role];
    return element(
      "li",
      {},
      avatar(label, colour),
      element("strong", {}, label),
      element("span", { class: "tag" }, tag),
    );
  });
  return element("ul", { class: "seats", "aria-label": "Members" }, ...items);
}

function recentAgentList(open: (name: string) => Promise<void>): HTMLElement | null {
  const names = recentAgents().filter((name) => roleOf(name) === undefined);
  if (names.length === 0) return null;
  const items = names.map((name) => {
    const button = element("button", { type: "button", "data-testid": "remembered-agent" }, name);
    button.addEventListener("click", () => void open(name));
    return element("li", {}, button);
  });
  return element(
    "section",
    { "aria-labelledby": "remembered" },
    element("strong", { id: "remembered" }, "Your names in this browser"),
    element("ul", { class: "row" }, ...items),
  );
}
