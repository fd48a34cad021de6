/** Searches the documentation's sections entirely in the browser, so queries are never sent to a server. */
import MiniSearch, { type SearchOptions, type SearchResult } from "minisearch";

/** A heading and the text below it. */
interface Section {
  /** The section's URL. */
  readonly id: string;
  readonly page: string;
  readonly title: string;
  readonly text: string;
}

/** A search result: a section, and the terms in it that matched the query. */
export type Hit = Section & Pick<SearchResult, "terms">;

/** A function that returns the sections that best match a query, most relevant first. */
export type Search = (query: string) => Hit[];

const HITS_MAX = 12;
const LOAD_MS = 30_000;

/** A pattern for pages about the project's history and internals, which rank below the guides. */
const BACKGROUND = /\/(decisions|requirements|changelog|architecture|tests|benchmarks|contributing)\//;

/**
 * The path of the settings reference. It is boosted when the query is a setting's name, because a short section that
 * merely mentions the setting would otherwise score higher.
 */
const SETTINGS = "/docs/configuration/";

/**
 * The path of the error reference. It is boosted when the query looks like an error code, such as `delivery-pending`.
 */
const ERRORS = "/docs/errors/";

/** Query synonyms. Each maps a complete query that newcomers commonly type to the wording that the guides use. */
const GUIDE_WORDS: readonly (readonly [RegExp, string])[] = [
  [/^(get(ting)? started|quickstart|tutorial|install(ation)?|set ?up)$/i, "quick start"],
  [/^(authentication|sign[ -]?in)$/i, "login"],
  [/^(oauth2?|oidc|sso|auth0|okta)$/i, "OpenID Connect"],
  [/^audit (log|trail)$/i, "prove what was said"],
  [/^(encryption|end[ -]to[ -]end|e2ee)$/i, "can the server read it"],
  [/^notifications?$/i, "notify a person"],
  [/^e-?mails?$/i, "send mail"],
  [/^verify$/i, "check a file"],
  [/^(price|pricing)$/i, "cost"],
  [/^docker$/i, "container"],
  [/^gdpr$/i, "erase"],
];

/**
 * The search options to try, from strictest to loosest. The first that returns results is used, so fuzzy matching
 * applies only if no section matches the words as typed.
 */
const SEARCH_STRATEGIES: readonly SearchOptions[] = [{ combineWith: "AND", fuzzy: false }, { combineWith: "AND" }, {}];

function rankingWeight(id: string, query: string): number {
  if (id.startsWith(SETTINGS) && query.startsWith("CONCLAVE_")) return 2;
  if (id.startsWith(ERRORS) && /^[a-z]+(-[a-z]+)+$/.test(query)) return 2;
  return BACKGROUND.test(id) ? 0.3 : 1;
}

/** Downloads and indexes the documentation's text, and returns a search function. Rejects if the download fails. */
export async function loadSearch(): Promise<Search> {
  const response = await fetch("/docs/search.json", { signal: AbortSignal.timeout(LOAD_MS) });
  const fields = ["title", "page", "text"];
  const index = new MiniSearch<Section>({
    fields,
    storeFields: fields,
    tokenize: (text) => text.match(/[\p{L}\p{N}]+/gu) ?? [],
    searchOptions: {
      prefix: (_term, at, terms) => at === terms.length - 1,
      fuzzy: (term) => term.length > 4 && 0.2,
      boost: { title: 4, page: 1.5 },
    },
  });
  await index.addAllAsync(await response.json(), { chunkSize: 50 });
  return (typed) => {
    const query = GUIDE_WORDS.find(([pattern]) => pattern.test(typed))?.[1] ?? typed;
    const boostDocument = (id: string) => rankingWeight(id, query);
    for (const way of SEARCH_STRATEGIES) {
      const hits = index.search(query, { ...way, boostDocument }) as (SearchResult & Section)[];
      if (hits.length > 0) return hits.slice(0, HITS_MAX);
    }
    return [];
  };
}
