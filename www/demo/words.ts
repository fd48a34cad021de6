/** "1 post", "2 posts". */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** "Ada, Ben and Tally". */
export const listed = (names: readonly string[]): string => new Intl.ListFormat("en-GB").format(names);

/** "512 bytes", "1.5 kB", "26.2 MB". */
export function sizeText(bytes: number): string {
  if (bytes < 1_000) return counted(bytes, "byte");
  return bytes < 999_950 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}
