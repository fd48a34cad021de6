// Builds the landing page. Its pictures, commands, examples and comparison are the README's, so that the two cannot
// disagree.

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
    chat: section("A chat in your app"),
    start: section("Run it on your laptop"),
    deploy: section("Deploy it"),
    example: section("Two programs"),
    backend: section("The backend by itself"),
    compare: section("How it compares"),
    weak: section("Limitations"),
  });
}
