// URLs followed by sentence punctuation, for testing link detection in the chat and in the assistant's Markdown.

const URLS = [
  "https://example.org/offer",
  "https://example.org:8443",
  "https://example.org/a;b,c!d?t=10:30&id=abc-",
  "https://example.org/?token=YQ==",
];

const ENDINGS = [":", ".", ",", ";", "!", "?", "::", ":.", ".:", ".,", "...", "?!", "!?", ":)", ";)", ':"'];

/**
 * Yields texts that each contain one URL followed by punctuation, together with that URL. `extraUrl` is used in
 * addition to the common URLs.
 * @param {string} extraUrl
 */
export function* punctuatedUrls(extraUrl) {
  for (const url of [...URLS, extraUrl])
    for (const end of ENDINGS)
      for (const text of [`Source ${url}${end} page 2`, `${url}${end}`, `*${url}${end}*`, `**${url}${end}** Two`])
        yield { text, url };
}

/** Texts whose URL could end in two places, because the characters in between are valid in a URL and in prose. */
export const AMBIGUOUS_URLS = [
  ...["_", "__", "*", "**", "~~"].flatMap((mark) => [
    `${mark}id https://example.org/a${mark}`,
    `${mark}id https://example.org/?q=a.${mark} or not`,
    `${mark}id https://example.org#a${mark}, or not`,
  ]),
  "_id *https://example.org/a_*",
  "_https://example.org/wiki/Up_(映画)_",
  "https://example.org/a(b",
  "https://example.org/a[b=1",
  "https://example.org/?a={b",
  "https://example.org/a)b",
  "https://example.org/a]/b",
  "https://example.org/a'/b",
  "https://example.org/wiki/Moore’s_law",
  "https://example.org/l’été",
  "https://example.org/ann’s-shop",
  "https://example.org/ann’s/menu",
  "https://example.org/?q=size>5",
  "https://example.org/?q=size<=5",
  'https://example.org/?q="a',
];
