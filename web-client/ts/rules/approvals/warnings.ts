/** Warns of text in an approval that can mislead. The person who decides and the reader of the receipt get the same sentences. */
import { DISGUISE_TEXTS, disguisesIn } from "../content/disguised_text.js";
import type { Edit, RequestPayload } from "../content/statement.js";

/** Returns a whole sentence or two for each kind of hidden or look-alike text in what a request shows. Most requests have none. */
export function requestWarnings({ by, to, text, input, editable, files }: RequestPayload): string[] {
  return disguisesIn([by, to, text, input, editable, files], files).map(
    (disguise) => `The request has ${DISGUISE_TEXTS[disguise]}`,
  );
}

/** The same for an edit, which the asker acts on. A note has no effect, so it gets no warning. */
export function editWarnings(edit: Edit | null): string[] {
  return disguisesIn(edit, []).map((disguise) => `The edit has ${DISGUISE_TEXTS[disguise]}`);
}
