/** Lets a page without an endpoint, such as the one that verifies an export, notice that a user has left. */
import { onResume, onVisible } from "../../hosts/browser/page_lifecycle.js";
import { listNotes, onNoteChange, readNote } from "../../hosts/browser/shared_notes.js";
import { LOGIN_NOTE_PREFIX, parseLoginNote } from "./rules/login_note.js";

/**
 * Resolves once any user who is signed in now, at any deployment on this origin, no longer is. It also notices a change
 * that happened while the page was suspended.
 */
export function whenSignedOut(): Promise<void> {
  const signedIn = listNotes(LOGIN_NOTE_PREFIX).filter(([, text]) => parseLoginNote(text).state === "signed-in");
  return new Promise((resolve) => {
    const check = (): void => {
      if (signedIn.every(([name, text]) => readNote(LOGIN_NOTE_PREFIX + name) === text)) return;
      for (const stop of stops) stop();
      resolve();
    };
    const stops = [onNoteChange(LOGIN_NOTE_PREFIX, check), onResume(check), onVisible(check)];
  });
}
