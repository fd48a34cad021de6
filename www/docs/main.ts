/** The script of the documentation. Reading and the menus also work without it. */
import { addCopyButtons } from "../shared/copy.js";
import { byId, setAttribute } from "../shared/dom.js";
import { startSearch } from "./search_dialog.js";

/** A heading counts as reached when it is this close to the top of the window. */
const REACHED_PIXELS = 140;

/** Marks the section that is being read in the table of contents. */
function highlightCurrentSection(contents: HTMLElement): void {
  const links = [...contents.querySelectorAll("a")];
  const mark = (): void => {
    const current = links.findLast(
      ({ hash }) => byId(decodeURIComponent(hash.slice(1))).getBoundingClientRect().top < REACHED_PIXELS,
    );
    for (const link of links) setAttribute(link, "aria-current", link === current && "location");
  };
  addEventListener("scroll", mark, { passive: true });
  contents.addEventListener("click", () => contents.togglePopover?.(false));
  mark();
}

/** Scrolls the menu to this page's entry. `scrollIntoView` would also move the place where the Tab key starts. */
function revealCurrent(menu: HTMLElement): void {
  const top = menu.querySelector<HTMLElement>("[aria-current]")?.offsetTop ?? 0;
  if (top > menu.clientHeight) menu.scrollTop = top - menu.clientHeight / 2;
}

addCopyButtons();
startSearch();
highlightCurrentSection(byId("docs-contents"));
revealCurrent(byId("docs-menu"));
