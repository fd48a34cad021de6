import type { ContentReading } from "../content/read.js";
import type { Content } from "../types.js";
/** Returns a warning for each disguise in a post. `reading` is that of `content`. */
export declare function disguisesOf(content: Content, reading: ContentReading): string[];
