/** Half of a UTF-16 pair, which UTF-8 can not encode. */
export declare const LONE_SURROGATE: RegExp;
/**
 * The content as JSON text. The wasm module checks the members of each part.
 *
 * @throws {@link SendError} `content-invalid`. The message names the place, such as `content[0].value.when`.
 */
export declare function encodeContent(content: unknown): string;
