/** Tells the user which files could not be attached, and why. */
import type { ReactNode } from "react";
import { FILE_BYTES_MAX } from "../../../rules/content/fields.js";
import { safeFileName } from "../../../rules/content/file_name.js";
import type { Presenter } from "../presenter.js";
import { ATTACHMENTS_MAX, type RefusalReason, type Refusals } from "../rules/attachments.js";
import { Alert } from "../task.js";

interface RefusedFilesProps {
  readonly refusals: Refusals;
  readonly show: Presenter;
}

export function RefusedFiles({ refusals, show }: RefusedFilesProps): ReactNode {
  const { labels } = show;
  const advice: Record<RefusalReason, string> = {
    folder: labels.noFolders,
    "too-large": labels.fileSizeLimit(show.size(FILE_BYTES_MAX)),
    "too-many": labels.fileCountLimit(ATTACHMENTS_MAX),
  };
  return Array.from(refusals, ([reason, files]) => {
    const refused = labels.notAttached(show.shortList(files, ({ name }) => safeFileName(name)));
    return <Alert key={reason} text={`${refused} ${advice[reason]}`} />;
  });
}
