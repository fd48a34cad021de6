// Measures text in UTF-8 bytes. Unlike a count of characters, that suits every script.

const encoder = new TextEncoder();

export const byteLength = (text: string) => encoder.encode(text).length;

/** Returns the longest prefix of `text` that fits into `bytes` bytes and does not split a character. */
export const truncate = (text: string, bytes: number) =>
  text.slice(0, encoder.encodeInto(text, new Uint8Array(bytes)).read);
