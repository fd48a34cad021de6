/**
 * Finds elements in a timeline one group of rows at a time. `querySelectorAll` on the scroll container would visit
 * every element of every row, which takes milliseconds in a long chat.
 */
import { partitionPoint } from "../../../rules/util/partition_point.js";

/** Returns the element whose children are the groups. */
export const listIn = (frame: HTMLElement): Element | null => frame.querySelector(".conclave-items");

/**
 * Returns the post elements of the rows with the given keys, by key. `frame` is the chat's scroll container. The search
 * starts at the end, where new posts are.
 */
export function findPosts(frame: HTMLElement, keys: ReadonlySet<string>): Map<string, HTMLElement> {
  const posts = new Map<string, HTMLElement>();
  let group = listIn(frame)?.lastElementChild;
  for (; group && posts.size < keys.size; group = group.previousElementSibling)
    for (const item of group.children as Iterable<HTMLElement>) {
      const { key } = item.dataset;
      if (key !== undefined && keys.has(key)) posts.set(key, item);
    }
  return posts;
}

/**
 * Returns the elements that match `selector` in the groups that the scroll container `frame` shows, in document order.
 * If it shows no group, searches the nearest one.
 */
export function queryVisibleGroups(frame: HTMLElement, selector: string): HTMLElement[] {
  const groups = [...(listIn(frame)?.children ?? [])] as HTMLElement[];
  const { scrollTop, clientHeight } = frame;
  const countStartingAbove = (edge: number): number =>
    partitionPoint(groups.length, (index) => (groups[index]?.offsetTop ?? edge) < edge);
  const start = Math.max(countStartingAbove(scrollTop) - 1, 0);
  const end = Math.max(countStartingAbove(scrollTop + clientHeight), start + 1);
  return groups.slice(start, end).flatMap((group) => [...group.querySelectorAll<HTMLElement>(selector)]);
}
