/** Renders what is happening to one of the user's posts that has not been sent, and what the user can do about it. */
import { createContext, type ReactNode, useContext, useMemo } from "react";
import type { Row } from "../../../conversations/rules/types.js";
import { safeFileName } from "../../../rules/content/file_name.js";
import { ConclaveError } from "../../../rules/errors.js";
import type { ConversationActions } from "../../../views/types.js";
import { useStableCallback } from "../../use_stable_callback.js";
import { Alert, Button, useAsyncAction } from "../async_action.js";
import { type DraftSendProps, useDraftStore } from "../composer/use_draft.js";
import type { ChatPresenter } from "../presenter.js";
import { editableTextOf } from "../rules/draft.js";
import { useIsOverdue } from "./post_status.js";

interface OutboxActions {
  /** `undefined` while the user cannot write. */
  readonly retry: ((row: Row) => Promise<void>) | undefined;
  readonly edit: (row: Row) => Promise<void>;
  readonly remove: (row: Row) => Promise<void>;
  /** Moves the keyboard focus away from a button that is about to disappear. */
  readonly keepFocus: () => void;
}

const Actions = /* @__PURE__ */ createContext<OutboxActions | undefined>(undefined);

interface OutboxProviderProps extends Pick<DraftSendProps, "address" | "writing">, Pick<OutboxActions, "keepFocus"> {
  readonly view: Pick<ConversationActions, "retryUnsent" | "removeUnsent">;
  readonly children: ReactNode;
}

export function OutboxProvider({ address, writing, view, children, ...props }: OutboxProviderProps): ReactNode {
  const drafts = useDraftStore(address);
  const retry = useStableCallback(view.retryUnsent);
  const remove = useStableCallback(view.removeUnsent);
  const keepFocus = useStableCallback(props.keepFocus);
  const isOpen = writing === "open";
  const actions = useMemo(
    () => ({ retry: isOpen ? retry : undefined, edit: (row: Row) => drafts.takeBack(row), remove, keepFocus }),
    [isOpen, retry, drafts, remove, keepFocus],
  );
  return <Actions.Provider value={actions}>{children}</Actions.Provider>;
}

interface OutboxControlsProps {
  readonly row: Row;
  readonly presenter: ChatPresenter;
}

/** Returns the reason why a row's post has not been sent, unless it is only a retired device or the network. */
function describeRefusal({ row: { outbox, error, errorCode, status }, presenter }: OutboxControlsProps) {
  const { labels } = presenter;
  if (outbox?.state === "interrupted") {
    const names = presenter.formatShortList(outbox.fileNames, (name) => safeFileName(name));
    return outbox.fileNames.length > 0 ? labels.uploadInterrupted(names) : undefined;
  }
  if (error === undefined || errorCode === undefined) return undefined;
  if (errorCode === "delivery-pending") return labels.behindUnsent;
  const refusal = new ConclaveError(errorCode, error);
  const reason = labels.refusal(refusal) ?? labels.error(refusal);
  return status === "failed" ? reason : `${reason} ${labels.stillTrying}`;
}

export function OutboxControls({ row, presenter }: OutboxControlsProps): ReactNode {
  const { labels } = presenter;
  const { outbox, status, errorCode } = row;
  const actions = useContext(Actions);
  const { failure, run } = useAsyncAction(presenter);
  // Most posts leave at once, and nothing should flash below them.
  const isShown = useIsOverdue(row) || status === "failed" || outbox?.state === "uploading";
  if (!isShown || actions === undefined) return null;
  const button = (label: string, act: (row: Row) => Promise<void>): ReactNode => (
    <Button label={label} onPress={() => (actions.keepFocus(), run(() => act(row)))} />
  );
  const mayHelp = errorCode !== undefined && errorCode !== "delivery-pending" && outbox?.state !== "interrupted";
  return (
    <>
      <Alert text={failure ?? describeRefusal({ row, presenter })} />
      {outbox && (
        <div className="conclave-buttons conclave-outbox" aria-live="off">
          {outbox.state === "uploading" && <progress aria-label={labels.uploading} value={outbox.fraction} />}
          {mayHelp && actions.retry && button(labels.retry, actions.retry)}
          {editableTextOf(row) !== undefined && button(labels.edit, actions.edit)}
          {button(labels.remove, actions.remove)}
        </div>
      )}
    </>
  );
}
