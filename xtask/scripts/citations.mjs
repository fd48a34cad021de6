// Finds references to documents and source files that a reader of the repository cannot open. `citations.test.mjs` runs
// this check on every text file.

import { posix as path } from "node:path";
import Slugger from "github-slugger";

/** Matches phrases that cite a document without giving a file name or a link. */
const VAGUE_CITATION =
  /\b(?:the (?:conversation )?chapter|reference (?:section )?\d+(?:\.\d+)?\b|design "[^"]+"|(?:rule|step|section) \d+ of the design|pitfall \d+|issue #?\d+\b)|\/work\/(?:shared|team)|\.\.\/shared\/(?:design|reference|requirements|spec|spikes)\b/gi;

/** Matches the name of a Markdown file, with any leading folders. Web URLs and upper-case placeholders do not match. */
const PAGE = /(?<![\w:/.*$}-])(?:\.\.?\/)*(?:[\w-]+\/)*[a-z\d][\w-]*\.md\b/g;

/** Matches references such as `decision 0023`, `decisions 0005 and 0039` or `docs/decisions/0012`. */
const DECISIONS = /\bdecisions?[ /](\d{4}(?:(?:, | and )\d{4})*)\b/gi;

/** Matches the name of a source file in backticks, with any leading folders. The placeholder `NAME` does not match. */
const SOURCE_FILE = /(?<=`)(?:\.\.?\/)*(?:[\w-]+\/)*(?!NAME)\w[\w.-]*\.(?:rs|m?[jt]s|[jt]sx|sh|proto)(?=`)/g;

/**
 * Matches a script's name without a folder or an underscore, such as `bob.ts`. The reader often creates such a file.
 */
const PLAIN_SCRIPT = /^[^/_]+\.[jt]s$/;

/** The other cited files that are not in the repository, because they are placeholders or part of the reader's app. */
const EXTERNAL_FILES = new Set(["x.rs", "x_tests.rs", "lib/database.ts", "lib/session.ts", "src/Messages.tsx"]);

const LINK = /\]\(([^)\s]+)\)/g;
const CODE = /^ *```[\s\S]*?^ *```|`[^`\n]*`/gm;
const COMMENT = /^\s*(?:\/\/|\/?\*|#)/;

/** Checks citations against the files in a checkout. */
export class CitationChecker {
  #files;
  #read;

  /**
   * @param {string[]} files Paths relative to the repository root.
   * @param {(file: string) => string} read
   */
  constructor(files, read) {
    this.#files = files;
    this.#read = read;
  }

  /**
   * Returns an error message for each broken citation in `file`. In source code, only comments are searched for file
   * names.
   * @param {string} file
   */
  findBrokenCitations(file) {
    const text = this.#read(file);
    const isPage = file.endsWith(".md");
    const lines = text.split("\n");
    const prose = isPage ? text : lines.filter((line) => COMMENT.test(line)).join("\n");
    const numbers = [...text.matchAll(DECISIONS)].flatMap(([, list]) => list.split(/\D+/));
    const links = isPage ? [...text.replace(CODE, "").matchAll(LINK)].map(([, link]) => link) : [];
    // A changelog names the files of earlier releases.
    const sources = path.basename(file) === "CHANGELOG.md" ? [] : (prose.match(SOURCE_FILE) ?? []);
    return [
      ...(prose.match(VAGUE_CITATION) ?? []).map((phrase) => `"${phrase}" names nothing that a reader can open`),
      ...(prose.match(PAGE) ?? []).filter((page) => !this.#hasFile(page)).map((page) => `there is no page ${page}`),
      ...sources
        .filter((source) => !PLAIN_SCRIPT.test(source) && !EXTERNAL_FILES.has(source) && !this.#hasFile(source))
        .map((source) => `there is no file ${source}`),
      ...numbers.filter((number) => !this.#hasDecision(number)).map((number) => `there is no decision ${number}`),
      ...links.filter((link) => !this.#isValidLink(file, link)).map((link) => `the link ${link} is dead`),
    ].map((fault) => `${file}: ${fault}`);
  }

  /**
   * Whether the cited file exists. Its path may be relative to the root or to any folder.
   * @param {string} cited
   */
  #hasFile(cited) {
    const end = `/${cited.replace(/^(\.\.?\/)+/, "")}`;
    return this.#files.some((file) => `/${file}`.endsWith(end));
  }

  /** @param {string} number */
  #hasDecision(number) {
    return this.#files.some((file) => file.startsWith(`docs/decisions/${number}-`));
  }

  /**
   * Whether a link's target and anchor exist. External URLs and absolute paths on the site are not checked.
   * @param {string} from
   * @param {string} link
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
