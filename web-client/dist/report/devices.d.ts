/** Tells a reader whose devices the members are, and since when. */
import type { Member } from "../api/certified.js";
import type { Finding } from "./findings.js";
/** Returns nothing for a file without devices. */
export declare function devicesFinding(members: readonly Member[]): Finding[];
