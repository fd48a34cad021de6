/** "1 post", "2 posts". */
export const formatCount = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** "Ada, Ben and Tally". */
export const formatList = (names: readonly string[]): string => new Intl.ListFormat("en-GB").format(names);
