import type { Configuration } from "./types.js";
/** Converts a GetConfiguration response, using defaults for missing values. */
export declare function configurationOf(answer: unknown): Configuration;
