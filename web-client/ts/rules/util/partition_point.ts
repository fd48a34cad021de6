/**
 * Returns the first index below `length` for which `isBefore` is false, or `length` if there is none. It is a binary
 * search, so `isBefore` must be false for every later index too.
 */
export function partitionPoint(length: number, isBefore: (index: number) => boolean): number {
  let low = 0;
  for (let high = length; low < high; ) {
    const middle = Math.floor((low + high) / 2);
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
