/**
 * Shows one picture as large as the window allows, in a modal dialog. The browser traps the focus in the dialog and
 * restores it on closing.
 */
import { type MouseEvent, type ReactNode, useId, useLayoutEffect, useRef, useState } from "react";
import { markViewerClosed, markViewerOpen } from "../open_picture_viewers.js";
import type { ChatPresenter } from "../presenter.js";
import { Button } from "../async_action.js";
import { PictureCanvas, type PictureFailure, failureText, type PictureSource } from "./picture_canvas.js";

interface PictureViewerProps {
  readonly source: PictureSource;
  /** The file's name, already sanitised with `safeFileName`. */
  readonly name: string;
  /** Called when the dialog has closed. The parent then unmounts the viewer, which frees the canvas. */
  readonly onClose: () => void;
  readonly presenter: ChatPresenter;
}

export function PictureViewer({ source, name, onClose, presenter: { labels } }: PictureViewerProps): ReactNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const [failure, setFailure] = useState<PictureFailure | undefined>(undefined);
  const nameId = useId();
  const captionId = useId();
  useLayoutEffect(() => {
    const element = dialog.current as HTMLDialogElement;
    if (!element.open) element.showModal();
    markViewerOpen(element);
    return () => markViewerClosed(element);
  }, []);
  function close(): void {
    const element = dialog.current as HTMLDialogElement;
    element.close();
    // Record the close now, because the `close` event is asynchronous and the second click of a double click could
    // arrive before it.
    markViewerClosed(element);
  }
  function closeOnBackdrop({ target, detail }: MouseEvent): void {
    // Ignore the second click of the double click that opened the dialog.
    if (detail < 2 && (target as Element).matches("dialog, dialog > div")) close();
  }
  return (
    <dialog
      ref={dialog}
      className="conclave-viewer"
      aria-labelledby={nameId}
      aria-describedby={captionId}
      // The dialog may be inside the timeline, which is a live region.
      aria-live="off"
      onClick={closeOnBackdrop}
      // React bubbles these events, so they would otherwise scroll the timeline or close an app's own dialog around the
      // chat.
      onKeyDown={(event) => event.stopPropagation()}
      onCancel={(event) => event.stopPropagation()}
      onClose={(event) => (event.stopPropagation(), onClose())}
    >
      <div className="conclave-viewer-bar">
        <bdi id={nameId} dir="ltr" translate="no">
          {name}
        </bdi>
        <Button label={labels.close} icon="close" onPress={close} />
      </div>
      <div className="conclave-viewer-frame">
        {failure === undefined ? (
          <PictureCanvas source={source} name={name} isEnlarged onFailure={setFailure}>
            <p>{labels.loading}</p>
          </PictureCanvas>
        ) : (
          <p role="alert">{failureText(failure, labels)}</p>
        )}
      </div>
      <p id={captionId} dir="auto">
        {labels.enlargedPictureNote}
      </p>
    </dialog>
  );
}
