/**
 * Short strings that all pages of an origin share through `localStorage`. Unlike IndexedDB, it can be read
 * synchronously, so a page that returns from the back/forward cache can react before it is painted. Outside a page,
 * nothing is stored.
 */
const PREFIX = "conclave ";

const listeners = new Set<(name: string) => void>();

/** Runs `use` on the page's storage. Returns `undefined` outside a page, and if the browser refuses. */
function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return "document" in globalThis ? use(localStorage) : undefined;
  } catch {
    // Expected: a SecurityError if storage is blocked, or a QuotaExceededError if it is full.
    return undefined;
  }
}

/** Returns a note, `null` if there is none, or `undefined` if notes cannot be stored. */
export const readNote = (name: string): string | null | undefined =>
  withStorage((storage) => storage.getItem(PREFIX + name));

/** Returns the notes whose names start with `prefix`, each with the rest of its name. */
export const listNotes = (prefix: string): [rest: string, text: string][] =>
  (withStorage((storage) => Object.keys(storage)) ?? []).flatMap((key) => {
    const text = key.startsWith(PREFIX + prefix) && readNote(key.slice(PREFIX.length));
    return text ? [[key.slice(PREFIX.length + prefix.length), text]] : [];
  });

/** Stores a note, or deletes it if `text` is `null`. Returns whether that succeeded. */
export function writeNote(name: string, text: string | null): boolean {
  if (readNote(name) === text) return true;
  const isWritten = withStorage((storage) => {
    if (text === null) storage.removeItem(PREFIX + name);
    else storage.setItem(PREFIX + name, text);
    return true;
  });
  // A page receives no `storage` event for its own writes.
  if (isWritten) for (const listener of listeners) queueMicrotask(() => listeners.has(listener) && listener(name));
  return isWritten === true;
}

/**
 * Calls `listener` whenever any page changes a note whose name starts with `prefix`. Returns a function that
 * unregisters it.
 */
export function onNoteChange(prefix: string, listener: () => void): () => void {
  const onName = (name: string): void => {
    if (name.startsWith(prefix)) listener();
  };
  const onStorage = ({ key }: StorageEvent): void => {
    if (key?.startsWith(PREFIX)) onName(key.slice(PREFIX.length));
  };
  listeners.add(onName);
  globalThis.addEventListener?.("storage", onStorage);
  return () => {
    listeners.delete(onName);
    globalThis.removeEventListener?.("storage", onStorage);
  };
}
