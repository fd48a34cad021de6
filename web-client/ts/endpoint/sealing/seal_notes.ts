/**
 * Stores the browser's notes of which stores are readable, and whose they are. A sign-out marks the user's stores as
 * *due* before it does anything else, so that a later page can finish sealing them without a login or a network.
 */
import { listNotes, readNote, writeNote } from "../../hosts/browser/shared_notes.js";

const PREFIX = "store ";
const VERSION = "v1";

/** A sealed store has no note. */
type SealState = "readable" | "due";

/** `login` is the name of the login note of the store's user. */
const format = (state: SealState, login: string): string => `${state} ${VERSION} ${login}`;

export function readSealState(store: string): SealState | undefined {
  const text = readNote(PREFIX + store);
  return (["readable", "due"] as const).find((state) => text?.startsWith(format(state, "")));
}

export const writeSealState = (store: string, state: SealState, login: string): void =>
  void writeNote(PREFIX + store, format(state, login));

export const deleteSealState = (store: string): void => void writeNote(PREFIX + store, null);

/** Returns the stores that are due to be sealed. */
export const listDueStores = (): string[] =>
  listNotes(PREFIX).flatMap(([store]) => (readSealState(store) === "due" ? [store] : []));

/** Returns the stores of one login that are not sealed. */
export const listUnsealedStores = (login: string): string[] =>
  listNotes(PREFIX).flatMap(([store, text]) => (text.endsWith(` ${VERSION} ${login}`) ? [store] : []));
