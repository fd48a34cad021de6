// Builds the landing page. Its pictures, commands, examples and comparison are taken from the README, so that the two
// stay in sync.

import { read, write } from "./files.mjs";
import { renderMarkdown } from "./markdown.mjs";
import { buildPage } from "./page.mjs";

/** @param {string} site */
export function buildHome(site) {
  const readme = renderMarkdown("README.md");
  /** @param {string} title */
  const section = (title) => {
    const found = readme.find((candidate) => candidate.title === title);
    if (found === undefined) throw new Error(`the landing page needs the section "${title}" of README.md`);
    return found.html;
  };
  // The animated SVG is inlined so that the page can pause it. Its styles are moved to a separate file, because the
  // content security policy forbids inline styles.
  const [before, styles, after] = read("docs/certified.svg").split(/<\/?style>/);
  write(site, "/home/picture.css", styles);
  return buildPage(site, "home", "/", {
    picture: before + after,
    chat: section("A chat in your app"),
    start: section("Run it on your laptop"),
    deploy: section("Deploy it"),
    example: section("Two programs"),
    backend: section("The backend by itself"),
    compare: section("How it compares"),
    weak: section("Limitations"),
  });
}
