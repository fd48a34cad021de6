/**
 * Makes the whole chat a drop target, and passes dropped files to its message field. Without a handler, the browser
 * would open the dropped file.
 */
import { type DOMAttributes, type DragEvent, type Ref, useRef, useState } from "react";
import type { AttachmentCandidate } from "../rules/attachments.js";

export type AttachFiles = (offered: readonly AttachmentCandidate[]) => void;

interface FileDrop {
  /** The effect that a drop would have, or `undefined` unless files are being dragged over the chat. */
  readonly effect: "copy" | "none" | undefined;
  /** A ref to the function that attaches files. The message field sets it while it accepts files. */
  readonly attachRef: Ref<AttachFiles | undefined>;
  readonly handlers: DOMAttributes<HTMLElement>;
}

/**
 * Extracts the files from a drop or paste. Browsers expose them only while the event is being dispatched.
 * `webkitGetAsEntry` is missing from Testing Library's items.
 */
export function extractAttachmentCandidates({ items }: DataTransfer): AttachmentCandidate[] {
  return Array.from(items).flatMap((item) => {
    const file = item.getAsFile();
    return file === null ? [] : { file, isFolder: item.webkitGetAsEntry?.()?.isDirectory === true };
  });
}

/**
 * Returns whether the chat should handle a drag event. Dragged text is left to the browser. The app may also have its
 * own drop target, either inside the chat or in a portal whose events React bubbles up to the chat.
 */
function isFileDragForChat(event: DragEvent): boolean {
  const target = event.target as Element;
  if (!event.dataTransfer.types.includes("Files") || event.isDefaultPrevented()) return false;
  return event.currentTarget.contains(target) && !target.matches("input[type=file]");
}

export function useFileDrop(): FileDrop {
  const [effect, setEffect] = useState<FileDrop["effect"]>(undefined);
  const attachRef = useRef<AttachFiles | undefined>(undefined);
  const hovered = useRef<EventTarget | undefined>(undefined);

  function onDragOver(event: DragEvent): void {
    hovered.current = event.target;
    if (!isFileDragForChat(event)) return setEffect(undefined);
    event.preventDefault();
    const next = attachRef.current ? "copy" : "none";
    event.dataTransfer.dropEffect = next;
    setEffect(next);
  }
  function onDrop(event: DragEvent): void {
    if (!isFileDragForChat(event)) return;
    event.preventDefault();
    attachRef.current?.(extractAttachmentCandidates(event.dataTransfer));
  }
  function onDragLeave({ target }: DragEvent): void {
    // When the pointer moves within the chat, it enters the next element before leaving the previous one. Safari does
    // not set `relatedTarget`.
    if (target === hovered.current) setEffect(undefined);
  }
  const onDropCapture = (): void => setEffect(undefined);
  return { effect, attachRef, handlers: { onDragEnter: onDragOver, onDragOver, onDragLeave, onDropCapture, onDrop } };
}
