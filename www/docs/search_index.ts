/** Searches the documentation's sections in the browser. No query leaves the page. */
import MiniSearch, { type SearchResult } from "minisearch";

/** A heading and the text below it. */
interface Section {
  /** The section's address. */
  readonly id: string;
  readonly page: string;
  readonly title: string;
  readonly text: string;
}

/** A section, and its words that matched. */
export type Hit = Section & Pick<SearchResult, "terms">;

/** Returns the best sections for a query, best first. */
export type Search = (query: string) => Hit[];

const HITS_MAX = 12;
const LOAD_MS = 30_000;

/** Pages about the project's past and its insides rank below the guides. */
const BACKGROUND = /\/(decisions|requirements|changelog|architecture|tests|benchmarks|requirements)\//;

/** The list of settings ranks first for a setting's name, although a short section that mentions it scores higher. */
const SETTINGS = "/docs/configuration/";

function weightOf(id: string, query: string): number {
  if (id.startsWith(SETTINGS) && query.startsWith("CONCLAVE_")) return 2;
  return BACKGROUND.test(id) ? 0.3 : 1;
}

/** Downloads and indexes the text. Rejects if the download fails. */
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
  return (query) => {
    const boostDocument = (id: string) => weightOf(id, query);
    const withAllWords = index.search(query, { boostDocument, combineWith: "AND" });
    return (withAllWords.length > 0 ? withAllWords : index.search(query, { boostDocument })).slice(
      0,
      HITS_MAX,
    ) as (SearchResult & Section)[];
  };
}
