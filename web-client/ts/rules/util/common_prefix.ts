/** Returns the number of leading items that are identical (`===`) in both lists. */
export function commonPrefixLength(one: readonly unknown[], other: readonly unknown[]): number {
  const shorter = Math.min(one.length, other.length);
  let length = 0;
  while (length < shorter && one[length] === other[length]) length++;
  return length;
}
