// Builds the landing page. Its pictures, commands, examples and comparison are the README's, so that the two cannot disagree.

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
  // The picture is inlined so that the page can pause it. The content security policy allows its styles only as a file.
  const [before, styles, after] = read("docs/certified.svg").split(/<\/?style>/);
  write(site, "/home/picture.css", styles);
  return buildPage(site, "home", "/", {
    picture: before + after,
    talk: section("Talk among people"),
    start: section("Make your own app"),
    approval: section("Ask for approval"),
    compare: section("Compare approvals"),
    example: section("Send and receive"),
    fit: section("Is it for you?"),
    weak: section("Where it is weak"),
  });
}
