// Finds citations that a reader of the repository cannot open. `citations.test.mjs` runs it on every text file.

import { posix as path } from "node:path";
import Slugger from "github-slugger";

/** Phrases that cite a paper without naming a file or a link. */
const VAGUE_CITATION =
  /\b(?:the (?:conversation )?chapter|reference (?:section )?\d+(?:\.\d+)?\b|design "[^"]+"|(?:rule|step|section) \d+ of the design|pitfall \d+|issue #?\d+\b)|\/work\/(?:shared|team)|\.\.\/shared\/(?:design|reference|requirements|spec|spikes)\b/gi;

/**
 * The name of a page, with the folders before it. An address on the web does not match, nor a placeholder in capitals.
 */
const PAGE = /(?<![\w:/.*$}-])(?:\.\.?\/)*(?:[\w-]+\/)*[a-z\d][\w-]*\.md\b/g;

/** Such as `decision 0023`, `decisions 0005 and 0039` or `docs/decisions/0012`. */
const DECISIONS = /\bdecisions?[ /](\d{4}(?:(?:, | and )\d{4})*)\b/gi;

const LINK = /\]\(([^)\s]+)\)/g;
const CODE = /^ *```[\s\S]*?^ *```|`[^`\n]*`/gm;
const COMMENT = /^\s*(?:\/\/|\/?\*|#)/;

/** The files of a checkout, as citations name them. */
export class CitationChecker {
  #files;
  #read;

  /**
   * @param {string[]} files Paths from the root.
   * @param {(file: string) => string} read
   */
  constructor(files, read) {
    this.#files = files;
    this.#read = read;
  }

  /**
   * Returns one sentence for each citation in `file` that leads nowhere. In source code, only comments can cite a page.
   * @param {string} file
   */
  findBrokenCitations(file) {
    const text = this.#read(file);
    const isPage = file.endsWith(".md");
    const lines = text.split("\n");
    const prose = isPage ? text : lines.filter((line) => COMMENT.test(line)).join("\n");
    const numbers = [...text.matchAll(DECISIONS)].flatMap(([, list]) => list.split(/\D+/));
    const links = isPage ? [...text.replace(CODE, "").matchAll(LINK)].map(([, link]) => link) : [];
    return [
      ...(prose.match(VAGUE_CITATION) ?? []).map((phrase) => `"${phrase}" names nothing that a reader can open`),
      ...(prose.match(PAGE) ?? []).filter((page) => !this.#hasPage(page)).map((page) => `there is no page ${page}`),
      ...numbers.filter((number) => !this.#hasDecision(number)).map((number) => `there is no decision ${number}`),
      ...links.filter((link) => !this.#isValidLink(file, link)).map((link) => `the link ${link} is dead`),
    ].map((fault) => `${file}: ${fault}`);
  }

  /** A comment may name a page from the root or from any folder. @param {string} page */
  #hasPage(page) {
    const end = `/${page.replace(/^(\.\.?\/)+/, "")}`;
    return this.#files.some((file) => `/${file}`.endsWith(end));
  }

  /** @param {string} number */
  #hasDecision(number) {
    return this.#files.some((file) => file.startsWith(`docs/decisions/${number}-`));
  }

  /**
   * Links to the web, and to addresses that only the site has, are not followed. @param {string} from @param {string}
   * link
   */
  #isValidLink(from, link) {
    if (/^([a-z]+:|\/)/.test(link)) return true;
    const [name, anchor] = link.split("#");
    const target = name === "" ? from : path.join(path.dirname(from), name).replace(/\/$/, "");
    if (!this.#files.includes(target)) return this.#files.some((file) => file.startsWith(`${target}/`));
    return anchor === undefined || !target.endsWith(".md") || headingAnchors(this.#read(target)).includes(anchor);
  }
}

/** @param {string} markdown */
function headingAnchors(markdown) {
  const slugger = new Slugger();
  const headings = [...markdown.replace(/^ *```[\s\S]*?^ *```/gm, "").matchAll(/^#+ (.+)/gm)];
  return headings.map(([, heading]) => slugger.slug(heading.replace(LINK, "")));
}
