/** The one order of a set of messages, in a thread and in its export. Does no I/O. */
import type { MessagePayload } from "../content/message.js";

type Place = Pick<MessagePayload, "parents" | "at"> & { readonly hash: string };

interface Node<Message> {
  readonly message: Message;
  readonly key: string;
  readonly children: Node<Message>[];
  /** How many of its parents are not placed yet. */
  waiting: number;
}

/**
 * Sorts topologically, by Kahn's algorithm. Of the messages whose parents are placed, the one with the earliest `at` comes next, and
 * then the one with the lowest hash. A parent that is not among `messages` holds nothing back.
 */
export function inOrder<Message>(messages: readonly Message[], placeOf: (message: Message) => Place): Message[] {
  const nodes = new Map<string, Node<Message>>();
  for (const message of messages) {
    const { hash, at } = placeOf(message);
    nodes.set(hash, { message, key: at + hash, children: [], waiting: 0 });
  }
  for (const node of nodes.values())
    for (const parent of placeOf(node.message).parents) if (nodes.get(parent)?.children.push(node)) node.waiting += 1;

  // The next one is last.
  const ready = [...nodes.values()].filter(({ waiting }) => waiting === 0).sort((a, b) => (a.key < b.key ? 1 : -1));
  const sorted: Message[] = [];
  for (let node = ready.pop(); node !== undefined; node = ready.pop()) {
    sorted.push(node.message);
    for (const child of node.children)
      if (--child.waiting === 0) ready.splice(ready.findLastIndex(({ key }) => key > child.key) + 1, 0, child);
  }
  return sorted;
}
