/**
 * Shows a post that the user has submitted but that is not in the timeline yet, with its progress or error and the
 * actions available to the user.
 */
import type { ReactNode } from "react";
import { safeFileName } from "../../../rules/content/file_name.js";
import { hasCode } from "../../../rules/errors.js";
import { useConnection } from "../../provider.js";
import { FileCard } from "../post/files.js";
import type { ChatPresenter } from "../presenter.js";
import type { UnsentPost } from "../rules/draft.js";
import { Alert, Button } from "../async_action.js";

interface UnsentPostItemProps {
  readonly post: UnsentPost;
  readonly onCancel: () => void;
  /** The handler for the buttons that send the post again, or `undefined` while sending is not possible. */
  readonly onRetry: ((location?: UnsentPost["location"]) => void) | undefined;
  readonly onEdit: () => void;
  readonly presenter: ChatPresenter;
}

function UnsentPostControls({
  post: { state, reply, text, files },
  onCancel,
  onRetry,
  onEdit,
  presenter,
}: UnsentPostItemProps): ReactNode {
  const { labels } = presenter;
  const isOffline = useConnection().status === "offline";
  if (state.kind === "sending")
    return (
      <>
        {isOffline && files.length > 0 ? (
          <p className="conclave-hint" role="status">
            {labels.waitingToUpload}
          </p>
        ) : (
          <progress aria-label={labels.sending} value={state.uploaded} />
        )}
        <Button label={labels.cancel} onPress={onCancel} />
      </>
    );
  const takeBack = (
    <Button label={reply || (text === "" && files.length === 0) ? labels.remove : labels.edit} onPress={onEdit} />
  );
  const listOf = (names: readonly string[]): string => presenter.formatShortList(names, (name) => safeFileName(name));
  if (state.kind === "interrupted") {
    const advice = state.fileNames.length > 0 ? ` ${labels.uploadInterrupted(listOf(state.fileNames))}` : "";
    return (
      <>
        <Alert text={labels.notSent + advice} />
        {takeBack}
      </>
    );
  }
  if (hasCode(state.error, "location-not-removed")) {
    const names = (state.error.cause as File[]).map(({ name }) => name);
    return (
      <>
        <Alert text={`${labels.notSent} ${labels.locationNotRemoved(listOf(names))}`} />
        {onRetry && <Button label={labels.sendAnyway} onPress={() => onRetry("remove-if-possible")} />}
        {takeBack}
      </>
    );
  }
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
      {onRetry && <Button label={labels.retry} onPress={() => onRetry()} />}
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
      {/* Above the files, because a long list would push a question out of view. */}
      <div className="conclave-buttons">
        <UnsentPostControls {...props} />
      </div>
      {files.map((file, index) => (
        <FileCard key={index} file={file} presenter={props.presenter} />
      ))}
    </div>
  );
}
