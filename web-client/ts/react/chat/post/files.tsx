/** Renders a file's name, size and transfer progress. Only pictures can be downloaded without the user asking. */
import { memo, type ReactNode, useState } from "react";
import { readBlobBytes } from "../../../rules/content/file_metadata.js";
import { safeFileName } from "../../../rules/content/file_name.js";
import { checkPicture } from "../../../rules/content/picture.js";
import type { FilePart } from "../../../rules/content/read.js";
import { hasCode } from "../../../rules/errors.js";
import { useEndpoint } from "../../provider.js";
import { Picture } from "./picture.js";
import { looksLikePicture } from "../rules/picture_loading.js";
import { saveFile } from "./save_file.js";
import { type SavedFiles, useSavedFiles } from "./saved_files.js";
import type { ChatPresenter } from "../presenter.js";
import { Alert, Button, useAsyncAction } from "../async_action.js";

/**
 * Matches the common media types, for which the chat shows no type label on a file. Any other type is spelled out,
 * because an author could hide a message in it, and the verification report for an exported history quotes it.
 */
const COMMON_TYPE =
  /^(?:|text\/(?:csv|plain)|image\/(?:gif|jpeg|png|webp)|application\/(?:json|octet-stream|pdf|zip|vnd\.openxmlformats-officedocument\.(?:spreadsheetml\.sheet|wordprocessingml\.document)))$/;

interface FileCardProps {
  readonly file: Pick<FilePart, "name" | "size" | "type">;
  /**
   * Whether this file card is the caption below a picture. If so, the word "Picture" is added to the file's size,
   * because a caption has no border to set it apart from the post's text.
   */
  readonly isCaption?: boolean;
  /** A thumbnail to show instead of the file icon. */
  readonly thumbnail?: ReactNode;
  /** Content to show below the file's size, such as a progress bar. */
  readonly note?: ReactNode;
  /** The action button for the file. */
  readonly children?: ReactNode;
  readonly presenter: ChatPresenter;
}

export function FileCard({ file, isCaption, thumbnail, note, children, presenter }: FileCardProps): ReactNode {
  const size = presenter.formatSize(file.size);
  return (
    <div className="conclave-attachment">
      {thumbnail}
      <span>
        {/* Force left-to-right, because right-to-left text could make another word appear to be the extension. */}
        <bdi dir="ltr" translate="no">
          {safeFileName(file.name)}
        </bdi>
        {/* The size has its own line, because a name could imitate whatever follows it. */}
        <small>{isCaption ? presenter.labels.pictureSize(size) : size}</small>
        {!COMMON_TYPE.test(file.type) && <small translate="no">{file.type}</small>}
        {note}
      </span>
      {children}
    </div>
  );
}

interface PostFileProps {
  readonly file: FilePart;
  readonly presenter: ChatPresenter;
}

/** Renders a file attached to a post, with its download button and, for a picture, the picture itself. */
export function PostFile({ file, presenter }: PostFileProps): ReactNode {
  const { unsaved, others, saveFirst } = useSavedFiles();
  return (
    <FileItem file={file} state={unsaved[file.digest]} others={others} saveFirst={saveFirst} presenter={presenter} />
  );
}

interface FileItemProps extends PostFileProps, Pick<SavedFiles, "others" | "saveFirst"> {
  readonly state: SavedFiles["unsaved"][string] | undefined;
}

/** It is memoised, so saving one file does not render all the others again. */
const FileItem = /* @__PURE__ */ memo(function FileItem(props: FileItemProps): ReactNode {
  const { file, state, others, saveFirst, presenter } = props;
  const endpoint = useEndpoint();
  const { isBusy, failure, run, cancel } = useAsyncAction(presenter);
  const [done, setDone] = useState<number | undefined>(undefined);
  const [isPictureAsked, setIsPictureAsked] = useState(false);
  const [wasNotFound, setWasNotFound] = useState(false);
  const requestPicture = (): void => setIsPictureAsked(true);
  async function download(signal: AbortSignal): Promise<void> {
    setDone(undefined);
    const onProgress = ({ bytes }: { bytes: number }) => setDone(bytes / Math.max(file.size, 1));
    const blob = await endpoint?.download(file, { signal, onProgress }).catch((error: unknown) => {
      if (!hasCode(error, "not-found")) throw error;
    });
    setWasNotFound(blob === undefined);
    if (blob === undefined) return;
    saveFile(blob, file.name);
    // The verification report for an exported history shows a picture whatever its file name, so the chat does the same
    // once it has the bytes.
    if (checkPicture(await readBlobBytes(blob)) === "picture") requestPicture();
  }
  const name = safeFileName(file.name);
  const gone = (): string => presenter.labels.fileGone(presenter.formatPeople(others));
  const isPicture = isPictureAsked || looksLikePicture(file);
  return (
    <>
      {isPicture && (
        <Picture
          file={file}
          isRequested={isPictureAsked}
          onRequest={requestPicture}
          saveFirst={saveFirst}
          presenter={presenter}
        />
      )}
      <FileCard
        file={file}
        isCaption={isPicture}
        note={
          isBusy ? (
            <progress aria-label={name} value={done} />
          ) : (
            state === "unsaved" && !wasNotFound && <small>{presenter.labels.fileUnsaved}</small>
          )
        }
        presenter={presenter}
      >
        {isBusy ? (
          <Button
            label={presenter.labels.cancel}
            icon={isPicture ? "close" : undefined}
            subject={name}
            onPress={cancel}
          />
        ) : (
          <Button
            label={presenter.labels.download}
            icon={isPicture ? "download" : undefined}
            subject={name}
            onPress={() => run(download)}
            isDisabled={!endpoint}
          />
        )}
      </FileCard>
      {state === "gone" && !wasNotFound && <p className="conclave-caution">{gone()}</p>}
      <Alert text={wasNotFound ? gone() : failure} />
    </>
  );
});
