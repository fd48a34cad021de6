import { type Live } from "./live.js";
import type { Source } from "./source.js";
import type { ThreadSummary } from "./types.js";
export declare function threadList(source: Source): Live<readonly ThreadSummary[] | undefined>;
