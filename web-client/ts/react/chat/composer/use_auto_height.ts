/** Resizes the message field to fit its text. */
import { type RefObject, useEffect } from "react";
import { useLayoutEffect } from "../../use_layout_effect.js";

function fitToText(field: HTMLTextAreaElement): void {
  const frame = field.parentElement ?? field;
  // Pin the frame's height while the field shrinks for measuring. If the timeline expanded into the freed space, it
  // would lose its scroll position.
  frame.style.minHeight = `${frame.offsetHeight}px`;
  field.style.height = "";
  if (field.value !== "" && field.scrollHeight > 0) field.style.height = `${field.scrollHeight}px`;
  frame.style.minHeight = "";
}

/**
 * Fits the field's height to its text whenever the text or the field's width changes. `isMounted` indicates whether
 * `ref` currently holds an element.
 */
export function useAutoHeight(ref: RefObject<HTMLTextAreaElement | null>, text: string, isMounted: boolean): void {
  useLayoutEffect(() => {
    if (ref.current) fitToText(ref.current);
  }, [ref, text]);
  useEffect(() => {
    const field = ref.current;
    // A test runner's DOM may not implement `ResizeObserver`.
    if (!isMounted || field === null || typeof ResizeObserver === "undefined") return undefined;
    let fittedWidth: number | undefined;
    const observer = new ResizeObserver(() => {
      if (field.offsetWidth === fittedWidth) return;
      fittedWidth = field.offsetWidth;
      // Resizing an observed element inside the callback would make the browser report an error.
      requestAnimationFrame(() => fitToText(field));
    });
    observer.observe(field);
    return () => observer.disconnect();
  }, [ref, isMounted]);
}
