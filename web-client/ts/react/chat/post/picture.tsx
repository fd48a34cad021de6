/**
 * Renders a picture attached to a post. Its frame has the same size in every state, so the layout does not shift when
 * it loads. Only pictures near the viewport are drawn, and one that scrolls back into view is reloaded from the
 * endpoint's files.
 */
import { type ReactNode, useEffect, useState } from "react";
import { safeFileName } from "../../../rules/content/file_name.js";
import type { FilePart } from "../../../rules/content/read.js";
import { Semaphore } from "../../../rules/util/semaphore.js";
import { internalsOf } from "../../../endpoint/internals.js";
import { useEndpoint } from "../../provider.js";
import { useIsAutoDownload } from "./auto_downloads.js";
import { PictureCanvas, type PictureFailure, failureText, type PictureSource } from "./picture_canvas.js";
import type { ChatPresenter } from "../presenter.js";
import { Button } from "../async_action.js";
import type { SavedFiles } from "./saved_files.js";
import { PictureViewer } from "./picture_viewer.js";

/**
 * Limits concurrent picture loads. An endpoint runs four transfers at a time, so this leaves two for transfers that the
 * user has requested.
 */
const loads = /* @__PURE__ */ new Semaphore(2);

/** Returns whether an element is visible in the timeline, or within one timeline height of the visible area. */
function useIsNearViewport(element: Element | null): boolean {
  const [isNear, setIsNear] = useState(false);
  useEffect(() => {
    const window = element?.ownerDocument.defaultView;
    if (!element || !window?.IntersectionObserver) return undefined;
    const options = { root: element.closest("[role=log]"), rootMargin: "100% 0px" };
    const observer = new window.IntersectionObserver(
      (changes) => setIsNear(changes.at(-1)?.isIntersecting ?? false),
      options,
    );
    observer.observe(element);
    return () => observer.disconnect();
  }, [element]);
  return isNear;
}

interface PictureProps extends Pick<SavedFiles, "saveFirst"> {
  readonly file: FilePart;
  /** Whether the user has explicitly requested this file. */
  readonly isRequested: boolean;
  readonly onRequest: () => void;
  readonly presenter: ChatPresenter;
}

export function Picture({ file, isRequested, onRequest, saveFirst, presenter }: PictureProps): ReactNode {
  const { labels } = presenter;
  const endpoint = useEndpoint();
  const [frame, setFrame] = useState<HTMLElement | null>(null);
  const [failure, setFailure] = useState<PictureFailure | undefined>(undefined);
  const [isEnlarged, setIsEnlarged] = useState(false);
  const isNear = useIsNearViewport(frame);
  const isWanted = useIsAutoDownload(file) || isRequested;
  const name = safeFileName(file.name);
  const source: PictureSource | undefined =
    endpoint && isWanted
      ? async (signal, draw) => {
          await saveFirst(file, signal);
          // Scrolling must not store more of an author's files than their budget allows.
          return draw(await internalsOf(endpoint).files.download(file, { signal }, isRequested ? "keep" : "discard"));
        }
      : undefined;
  // The viewer unmounts when the source goes away, and must not reopen by itself when a source is available again.
  if (isEnlarged && source === undefined) setIsEnlarged(false);

  function requestPicture(): void {
    // The pressed button is about to disappear, so move the focus to the frame.
    frame?.focus({ preventScroll: true });
    setFailure(undefined);
    onRequest();
  }
  const button = (label: string): ReactNode => (
    <Button label={label} subject={name} onPress={requestPicture} isDisabled={!endpoint} />
  );
  function renderContent(): ReactNode {
    if (failure !== undefined)
      return (
        <>
          <p>{failureText(failure, labels)}</p>
          {typeof failure === "object" && button(labels.retry)}
        </>
      );
    if (source === undefined) return button(labels.showPicture);
    const queuedSource: PictureSource = (signal, draw) => loads.run(signal, () => source(signal, draw));
    return (
      <button
        type="button"
        className="conclave-enlarge"
        aria-label={`${labels.enlarge} ${name}`}
        aria-haspopup="dialog"
        onClick={({ detail }) => detail < 2 && setIsEnlarged(true)}
      >
        {isNear && (
          <PictureCanvas source={queuedSource} name={name} onFailure={setFailure}>
            {labels.loading}
          </PictureCanvas>
        )}
      </button>
    );
  }
  return (
    <>
      {isEnlarged && source && (
        <PictureViewer source={source} name={name} onClose={() => setIsEnlarged(false)} presenter={presenter} />
      )}
      <figure
        ref={setFrame}
        className="conclave-picture"
        tabIndex={-1}
        // Announce only requested pictures, or a screen reader would announce every picture that scrolls near the
        // viewport.
        aria-live={isRequested ? "polite" : "off"}
      >
        {renderContent()}
      </figure>
    </>
  );
}
