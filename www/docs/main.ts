/** The entry point for the documentation pages' script. The content and the menus also work without JavaScript. */
import { addCopyButtons } from "../shared/copy.js";
import { byId, setAttribute } from "../shared/dom.js";
import { startSearch } from "./search_dialog.js";

/** A heading becomes the current section once it is within this distance of the top of the viewport. */
const REACHED_PIXELS = 140;

/** Highlights the current section in the table of contents as the user scrolls. */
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

/**
 * Scrolls the menu to the current page's entry. Avoids `scrollIntoView`, which would also move the starting point for
 * Tab navigation.
 */
function revealCurrent(menu: HTMLElement): void {
  const top = menu.querySelector<HTMLElement>("[aria-current]")?.offsetTop ?? 0;
  if (top > menu.clientHeight) menu.scrollTop = top - menu.clientHeight / 2;
}

addCopyButtons();
startSearch();
highlightCurrentSection(byId("docs-contents"));
revealCurrent(byId("docs-menu"));
