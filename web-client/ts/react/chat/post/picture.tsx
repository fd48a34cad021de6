/**
 * Shows a post's picture. Its frame has the same size in every state, so nothing moves when it loads. Only a picture near the screen has
 * pixels. One that returns is read from the endpoint's cache of files.
 */
import { type ReactNode, useEffect, useRef, useState } from "react";
import type { Endpoint } from "../../../endpoint/endpoint.js";
import { drawPicture } from "../../../evidence/draw_picture.js";
import { safeFileName } from "../../../rules/content/file_name.js";
import type { PictureCheck } from "../../../rules/content/picture.js";
import type { FilePart } from "../../../rules/content/read.js";
import { Semaphore } from "../../../rules/util/semaphore.js";
import { useEndpoint } from "../../provider.js";
import { useIsAutoDownload } from "./auto_downloads.js";
import type { Presenter } from "../presenter.js";
import { Button } from "../task.js";

/** An endpoint runs four transfers at once. Pictures leave two for those that the person has asked for. */
const loads = /* @__PURE__ */ new Semaphore(2);

/** Why there is no picture. Only a download that has failed is worth another attempt. */
type Failure = Exclude<PictureCheck, "picture"> | { readonly error: unknown };

/** Whether an element is at most one height of the list of posts away from the visible ones. */
function useIsNear(element: Element | null): boolean {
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

interface PictureProps {
  readonly file: FilePart;
  /** Whether the person has asked for this file. */
  readonly isAsked: boolean;
  readonly onAsk: () => void;
  readonly show: Presenter;
}

interface DrawingProps extends Pick<PictureProps, "file" | "show"> {
  readonly endpoint: Endpoint;
  readonly onFailure: (failure: Failure) => void;
}

/** Downloads and draws while it is mounted. */
function Drawing({ endpoint, onFailure, show, ...props }: DrawingProps): ReactNode {
  // A post gets new objects for the same files when it is certified. With other files, it gets new components.
  const [file] = useState(props.file);
  const ref = useRef<HTMLCanvasElement>(null);
  const [isDrawn, setIsDrawn] = useState(false);
  useEffect(() => {
    const canvas = ref.current as HTMLCanvasElement;
    const { clientWidth: width, clientHeight: height } = canvas.parentElement as HTMLElement;
    const loading = new AbortController();
    const { signal } = loading;
    loads
      .run(signal, async () =>
        drawPicture(await endpoint.download(file, { signal }), canvas, { width, height }, signal),
      )
      .then(
        (check) => (check === "picture" ? setIsDrawn(true) : onFailure(check)),
        (error: unknown) => signal.aborted || onFailure({ error }),
      );
    return () => {
      loading.abort();
      // This frees the pixels without waiting for the garbage collector.
      canvas.width = 0;
    };
  }, [endpoint, file, onFailure]);
  return (
    <>
      <canvas ref={ref} role="img" aria-label={safeFileName(file.name)} hidden={!isDrawn} />
      {!isDrawn && <p>{show.words.loading}</p>}
    </>
  );
}

export function Picture({ file, isAsked, onAsk, show }: PictureProps): ReactNode {
  const { words } = show;
  const endpoint = useEndpoint();
  const [frame, setFrame] = useState<HTMLElement | null>(null);
  const [failure, setFailure] = useState<Failure | undefined>(undefined);
  const isNear = useIsNear(frame);
  const isWanted = useIsAutoDownload(file) || isAsked;

  function ask(): void {
    // The pressed button goes.
    frame?.focus({ preventScroll: true });
    setFailure(undefined);
    onAsk();
  }
  const button = (label: string): ReactNode => (
    <Button label={label} subject={safeFileName(file.name)} onPress={ask} isDisabled={!endpoint} />
  );
  function inside(): ReactNode {
    if (failure === "too-large") return <p>{words.pictureTooLarge}</p>;
    if (typeof failure === "string") return <p>{words.noPicture}</p>;
    if (failure !== undefined)
      return (
        <>
          <p>{words.error(failure.error)}</p>
          {button(words.retry)}
        </>
      );
    if (!isWanted || endpoint === undefined) return button(words.showPicture);
    return isNear && <Drawing endpoint={endpoint} file={file} onFailure={setFailure} show={show} />;
  }
  return (
    // The frame and its caption keep a picture from posing as a part of the chat.
    <figure ref={setFrame} className="conclave-picture" tabIndex={-1}>
      <figcaption>{words.picture}</figcaption>
      {/* Otherwise a screen reader would announce each picture that scrolls near. */}
      <div aria-live={isAsked ? "polite" : "off"}>{inside()}</div>
    </figure>
  );
}
