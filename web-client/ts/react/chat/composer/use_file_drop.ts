/** A browser opens a dropped file, unless the page takes it. This hook makes the whole chat a target, and hands the files to its message field. */
import { type DOMAttributes, type DragEvent, type Ref, useRef, useState } from "react";
import type { OfferedFile } from "../rules/attachments.js";

export type Attach = (offered: readonly OfferedFile[]) => void;

interface FileDrop {
  /** What a drop would do, while files are dragged over the chat. */
  readonly effect: "copy" | "none" | undefined;
  /** The message field sets this while it takes files. */
  readonly attachRef: Ref<Attach | undefined>;
  readonly handlers: DOMAttributes<HTMLElement>;
}

/** The files of a drop or a paste. A browser gives them only during the event. Testing Library's items have no `webkitGetAsEntry`. */
export function offeredFiles({ items }: DataTransfer): OfferedFile[] {
  return Array.from(items).flatMap((item) => {
    const file = item.getAsFile();
    return file === null ? [] : { file, isFolder: item.webkitGetAsEntry?.()?.isDirectory === true };
  });
}

/** A dragged text is left to the browser. The app may have a target of its own in the chat, or in a portal, whose events React brings here. */
function isForChat(event: DragEvent): boolean {
  const target = event.target as Element;
  if (!event.dataTransfer.types.includes("Files") || event.isDefaultPrevented()) return false;
  return event.currentTarget.contains(target) && !target.matches("input[type=file]");
}

export function useFileDrop(): FileDrop {
  const [effect, setEffect] = useState<FileDrop["effect"]>(undefined);
  const attachRef = useRef<Attach | undefined>(undefined);
  const hovered = useRef<EventTarget | undefined>(undefined);

  function onDragOver(event: DragEvent): void {
    hovered.current = event.target;
    if (!isForChat(event)) return setEffect(undefined);
    event.preventDefault();
    const next = attachRef.current ? "copy" : "none";
    event.dataTransfer.dropEffect = next;
    setEffect(next);
  }
  function onDrop(event: DragEvent): void {
    if (!isForChat(event)) return;
    event.preventDefault();
    attachRef.current?.(offeredFiles(event.dataTransfer));
  }
  function onDragLeave({ target }: DragEvent): void {
    // Inside the chat, the pointer enters the next element before it leaves the last. Safari gives no `relatedTarget`.
    if (target === hovered.current) setEffect(undefined);
  }
  const onDropCapture = (): void => setEffect(undefined);
  return { effect, attachRef, handlers: { onDragEnter: onDragOver, onDragOver, onDragLeave, onDropCapture, onDrop } };
}
