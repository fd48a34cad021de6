/**
 * Shows a post that the user has submitted but that is not in the timeline yet, with its progress or error and the
 * actions available to the user.
 */
import type { ReactNode } from "react";
import { hasCode } from "../../../rules/errors.js";
import { FileCard } from "../post/files.js";
import type { ChatPresenter } from "../presenter.js";
import type { UnsentPost } from "../rules/draft.js";
import { Alert, Button } from "../async_action.js";

interface UnsentPostItemProps {
  readonly post: UnsentPost;
  readonly onCancel: () => void;
  /** The handler for the retry button, or `undefined` while sending is not possible. */
  readonly onRetry: (() => void) | undefined;
  readonly onEdit: () => void;
  readonly presenter: ChatPresenter;
}

function UnsentPostControls({
  post: { state, reply },
  onCancel,
  onRetry,
  onEdit,
  presenter: { labels },
}: UnsentPostItemProps): ReactNode {
  if (state.kind === "sending")
    return (
      <>
        <progress aria-label={labels.sending} value={state.uploaded} />
        <Button label={labels.cancel} onPress={onCancel} />
      </>
    );
  const takeBack = <Button label={reply ? labels.remove : labels.edit} onPress={onEdit} />;
  // The endpoint closed in the middle of the call. A retry could duplicate the post, so the user must first check
  // whether it was sent.
  if (hasCode(state.error, "delivery-pending"))
    return (
      <>
        <Alert text={labels.maybeSent} />
        {takeBack}
      </>
    );
  return (
    <>
      <Alert text={`${labels.notSent} ${labels.error(state.error)}`} />
      {onRetry && <Button label={labels.retry} onPress={onRetry} />}
      {takeBack}
    </>
  );
}

export function UnsentPostItem(props: UnsentPostItemProps): ReactNode {
  const { text, files, state, reply } = props.post;
  return (
    <div className="conclave-unsent" data-state={state.kind}>
      {reply && (
        <p className="conclave-hint">
          {props.presenter.labels.inReplyTo(reply.to.entry && reply.to.entry.position + 1)}
        </p>
      )}
      {text !== "" && <p dir="auto">{text}</p>}
      {files.map((file, index) => (
        <FileCard key={index} file={file} presenter={props.presenter} />
      ))}
      <div className="conclave-buttons">
        <UnsentPostControls {...props} />
      </div>
    </div>
  );
}
