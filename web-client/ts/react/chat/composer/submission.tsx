/** Shows a post while its files are being stored, and the reason if a post could not be stored. */
import type { ReactNode } from "react";
import { safeFileName } from "../../../rules/content/file_name.js";
import { hasCode } from "../../../rules/errors.js";
import { Alert, Button } from "../async_action.js";
import { FileCard } from "../post/files.js";
import type { ChatPresenter } from "../presenter.js";
import type { Submission } from "../rules/draft.js";

interface SubmissionItemProps {
  readonly submission: Submission;
  readonly onCancel: () => void;
  readonly presenter: ChatPresenter;
}

export function SubmissionItem({ submission, onCancel, presenter }: SubmissionItemProps): ReactNode {
  const { text, files, fraction, reply } = submission;
  const { labels } = presenter;
  return (
    <div className="conclave-unsent" data-state="sending">
      {reply && <p className="conclave-hint">{labels.inReplyTo(reply.to.entry && reply.to.entry.position + 1)}</p>}
      {text !== "" && <p dir="auto">{text}</p>}
      {/* Above the files, because a long list would push the button out of view. */}
      <div className="conclave-buttons">
        <progress aria-label={labels.sending} value={fraction} />
        <Button label={labels.cancel} onPress={onCancel} />
      </div>
      {files.map((file, index) => (
        <FileCard key={index} file={file} presenter={presenter} />
      ))}
    </div>
  );
}

interface SendFailureProps {
  readonly error: unknown;
  /** Sends the field's files although their location cannot be removed. `undefined` while sending is not possible. */
  readonly onSendAnyway: (() => void) | undefined;
  readonly presenter: ChatPresenter;
}

export function SendFailure({ error, onSendAnyway, presenter }: SendFailureProps): ReactNode {
  const { labels } = presenter;
  // The endpoint closed in the middle of the call, so the user must first check whether the post was stored.
  if (hasCode(error, "delivery-pending")) return <Alert text={labels.maybeSent} />;
  if (!hasCode(error, "location-not-removed")) return <Alert text={`${labels.notSent} ${labels.error(error)}`} />;
  const names = presenter.formatShortList(error.cause as File[], ({ name }) => safeFileName(name));
  return (
    <div className="conclave-buttons">
      <Alert text={`${labels.notSent} ${labels.locationNotRemoved(names)}`} />
      {onSendAnyway && <Button label={labels.sendAnyway} onPress={onSendAnyway} />}
    </div>
  );
}
