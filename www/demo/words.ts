/** "1 post", "2 posts". */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** "Ada, Ben and Tally". */
export const listed = (names: readonly string[]): string => new Intl.ListFormat("en-GB").format(names);
