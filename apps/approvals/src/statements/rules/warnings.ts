/**
 * The text of an approval can mislead, for example with hidden characters or letters that look like others. Each such trick is a
 * *disguise*. This file words the warnings, so that the person who decides and the reader of the receipt get the same sentences.
 */
import type { Disguise } from "@conclave/client/app";
import { DISGUISE_TEXTS, disguisesIn, type RequestPayload, tidyProse } from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";

/** Names each kind of hidden or look-alike text in what a request shows. Most requests have none. */
export function requestDisguises({ by, to, text, input, editable, files }: RequestPayload): Disguise[] {
  return disguisesIn([by, to, tidyProse(text), input, editable, files], files);
}

/** Returns a whole sentence or two. */
export const requestWarning = (disguise: Disguise): string => `The request has ${DISGUISE_TEXTS[disguise]}`;

/** Names a disguise that an edit has, and its request has not. */
export function addedDisguise(edit: Edit, inRequest: readonly Disguise[]): Disguise | undefined {
  return disguisesIn(edit).find((disguise) => !inRequest.includes(disguise));
}
