/**
 * The one rule for text that a person cannot see. A model reads such text, and a signature covers it, so everything that shows a
 * post calls `markHidden`. The rule does not look for unassigned characters: an old browser and a new Node would disagree on them.
 */
/**
 * Replaces invisible characters by a visible note, such as `⟨U+202E⟩` or `⟨U+E0049 and 36 more hidden⟩`. Emoji, and the joiners that
 * some scripts need, stay. Call it before you show another agent's text to a person or a model. The result is still not safe as HTML.
 */
export declare function markHidden(text: string): string;
/** Like `JSON.stringify`, with {@link markHidden} applied to every string and key. */
export declare function markedJson(value: unknown, indent?: number): string;
