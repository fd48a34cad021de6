/**
 * Lists the files attached to the draft. Pictures get a thumbnail, which is validated and drawn in the same way as a
 * received picture.
 */
import { type ReactNode, useState } from "react";
import { safeFileName } from "../../../rules/content/file_name.js";
import { PictureCanvas, type PictureSource } from "../post/picture_canvas.js";
import { FileCard } from "../post/files.js";
import { PictureViewer } from "../post/picture_viewer.js";
import type { ChatPresenter } from "../presenter.js";
import { looksLikePicture } from "../rules/picture_loading.js";
import { Button } from "../async_action.js";

const keys = /* @__PURE__ */ new WeakMap<File, number>();
let nextKey = 0;

/**
 * Returns a stable React key for a file. Names are not unique, and with the index as its key, a file would inherit the
 * thumbnail of a removed one.
 */
function fileKey(file: File): number {
  const key = keys.get(file) ?? nextKey++;
  keys.set(file, key);
  return key;
}

interface ThumbnailProps {
  readonly file: File;
  readonly presenter: ChatPresenter;
}

function Thumbnail({ file, presenter }: ThumbnailProps): ReactNode {
  const [state, setState] = useState<"small" | "enlarged" | "failed">("small");
  // If the picture cannot be drawn, render nothing so that the generic file icon shows. The file can still be sent.
  if (state === "failed") return null;
  const name = safeFileName(file.name);
  const source: PictureSource = (_signal, draw) => draw(file);
  return (
    <>
      <button
        type="button"
        className="conclave-thumbnail"
        aria-label={`${presenter.labels.enlarge} ${name}`}
        aria-haspopup="dialog"
        // Ignore the second click of a double click, because the first may have just closed the viewer.
        onClick={({ detail }) => detail < 2 && setState("enlarged")}
      >
        <PictureCanvas source={source} name={name} onFailure={() => setState("failed")} />
      </button>
      {state === "enlarged" && (
        <PictureViewer source={source} name={name} onClose={() => setState("small")} presenter={presenter} />
      )}
    </>
  );
}

interface AttachmentsProps {
  readonly files: readonly File[];
  /** Called with the remaining files when the user removes one. */
  readonly onChange: (files: readonly File[]) => void;
  readonly presenter: ChatPresenter;
}

export function Attachments({ files, onChange, presenter }: AttachmentsProps): ReactNode {
  const { labels } = presenter;
  return files.map((file, index) => (
    <FileCard
      key={fileKey(file)}
      file={file}
      thumbnail={looksLikePicture(file) && <Thumbnail file={file} presenter={presenter} />}
      presenter={presenter}
    >
      <Button
        label={labels.remove}
        icon="close"
        subject={safeFileName(file.name)}
        onPress={() => onChange(files.filter((_, at) => at !== index))}
      />
    </FileCard>
  ));
}
