/** Formats a count with its noun, as in "1 post" or "2 posts". */
export const formatCount = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** Formats names as an English list, as in "Ada, Ben and Tally". */
export const formatList = (names: readonly string[]): string => new Intl.ListFormat("en-GB").format(names);
