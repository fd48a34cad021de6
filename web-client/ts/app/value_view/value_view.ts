/**
 * A value must look the same to the person who signs it and to the reader of a report. So React and plain pages share this markup for the
 * result of `shownValue`: each passes its own function that creates an element.
 */
import type { JsonValue } from "../../rules/types.js";
import { type Piece, type ShownValue, shownText, shownValue } from "./rules/shown_value.js";

/** The words in the marks of a value. */
export interface MarkWords {
  /** For a long run of spaces. A short one is drawn as dots. */
  readonly spaces: (count: number) => string;
  /** For `count` invisible characters, of which the first has the `code`, such as `U+202E`. */
  readonly hidden: (code: string, count: number) => string;
  /** Follows a text such as "1" or "null", which reads like another type. */
  readonly isText: string;
  /** Stands for `""`. */
  readonly emptyText: string;
  /** Stands for `[]`. */
  readonly emptyList: string;
  /** Stands for `{}`. */
  readonly emptyObject: string;
}

/** The English words of the marks. */
export const MARK_WORDS: MarkWords = {
  spaces: (count) => `${count} spaces`,
  hidden: (code, count) => (count === 1 ? `⟨${code}⟩` : `⟨${code} and ${count - 1} more hidden⟩`),
  isText: "as text",
  emptyText: "empty text",
  emptyList: "empty list",
  emptyObject: "no fields",
};

/** Nobody counts more dots than these. */
const DOTS_MAX = 8;

/** Like React's `createElement`. */
export type CreateNode<Node> = (tag: string, props: Record<string, string>, ...children: (Node | string)[]) => Node;

/** Returns the content of a top-level field, given its key and its drawn value. */
export type DecorateNode<Node> = (key: string, value: Node) => Node;

/** Draws signed values with the marks that show what is hidden in them. `Node` is an element of the DOM or of React. */
export class ValueView<Node> {
  readonly #create: CreateNode<Node>;
  readonly #words: MarkWords;

  constructor(create: CreateNode<Node>, words: MarkWords) {
    this.#create = create;
    this.#words = words;
  }

  /** Draws a text that can have no other type, such as a name. */
  text(signed: string): Node {
    return this.#line(shownText(signed));
  }

  /** Draws any JSON value. */
  value(signed: JsonValue, decorate?: DecorateNode<Node>): Node {
    return this.#value(shownValue(signed), decorate);
  }

  #value(shown: ShownValue, decorate: DecorateNode<Node> = (_, value) => value): Node {
    const h = this.#create;
    if (shown.kind === "pieces") return this.#line(shown.pieces);
    if (shown.kind === "list")
      return h("ol", { className: "conclave-list" }, ...shown.items.map((item) => h("li", {}, this.#value(item))));
    const fields = shown.fields.map(({ key, label, value }) =>
      h("div", {}, h("dt", {}, this.#line(label)), h("dd", {}, decorate(key, this.#value(value)))),
    );
    return h("dl", { className: "conclave-fields" }, ...fields);
  }

  #line(pieces: readonly Piece[]): Node {
    const children = pieces.flatMap((piece) => this.#piece(piece));
    return this.#create("bdi", { className: "conclave-text", translate: "no" }, ...children);
  }

  #piece(piece: Piece): (Node | string)[] {
    const h = this.#create;
    const words = this.#words;
    // In a `bdi`, a mark's letters do not change the direction of the text around it.
    const mark = (text: string) => h("bdi", { className: "conclave-mark", "data-mark": piece.kind }, text);
    switch (piece.kind) {
      case "text":
        return [piece.text];
      case "isolated":
        return [h("bdi", {}, piece.text)];
      case "literal":
      case "blank":
        return [h("span", { className: `conclave-${piece.kind}` }, piece.text)];
      case "spaces":
        return [mark(piece.count > DOTS_MAX ? words.spaces(piece.count) : "·".repeat(piece.count))];
      case "hidden":
        return [mark(words.hidden(piece.code, piece.count))];
      case "lineBreak":
        return [mark("↵"), h("br", {})];
      case "tab":
        return [mark("⇥")];
      default:
        return [mark(words[piece.kind])];
    }
  }
}
