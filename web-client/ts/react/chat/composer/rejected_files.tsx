/** Tells the user which files could not be attached, and why. */
import type { ReactNode } from "react";
import { FILE_BYTES_MAX } from "../../../rules/content/field_validators.js";
import { safeFileName } from "../../../rules/content/file_name.js";
import type { ChatPresenter } from "../presenter.js";
import { ATTACHMENTS_MAX, type RejectionReason, type RejectedFilesByReason } from "../rules/attachments.js";
import { Alert } from "../async_action.js";

interface RejectedFilesProps {
  readonly rejections: RejectedFilesByReason;
  readonly presenter: ChatPresenter;
}

export function RejectedFiles({ rejections, presenter }: RejectedFilesProps): ReactNode {
  const { labels } = presenter;
  const advice: Record<RejectionReason, string> = {
    folder: labels.noFolders,
    "too-large": labels.fileSizeLimit(presenter.formatSize(FILE_BYTES_MAX)),
    "too-many": labels.fileCountLimit(ATTACHMENTS_MAX),
  };
  return Array.from(rejections, ([reason, files]) => {
    const rejected = labels.notAttached(presenter.formatShortList(files, ({ name }) => safeFileName(name)));
    return <Alert key={reason} text={`${rejected} ${advice[reason]}`} />;
  });
}
