/**
 * The chat's composer: the message field, the attached files, and the posts that have been submitted but not yet
 * stored. Its state lives in a `DraftStore`.
 */
import {
  memo,
  type ClipboardEvent,
  type ReactNode,
  type Ref,
  type SyntheticEvent,
  useEffect,
  useImperativeHandle,
  useRef,
  useState,
} from "react";
import { Icon } from "../icon.js";
import type { ChatPresenter } from "../presenter.js";
import { Attachments } from "./attachments.js";
import { LocationCheckbox } from "./location_choice.js";
import { RejectedFiles } from "./rejected_files.js";
import { addFiles, isTextPaste, type AttachmentCandidate, type RejectedFilesByReason } from "../rules/attachments.js";
import { isSendKey } from "../rules/enter_key.js";
import { Alert } from "../async_action.js";
import { SendFailure, SubmissionItem } from "./submission.js";
import { useAutoHeight } from "./use_auto_height.js";
import { type DraftSendProps, useSavedDraft } from "./use_draft.js";
import { type AttachFiles, extractAttachmentCandidates } from "./use_file_drop.js";

/**
 * Returns whether this is a phone or tablet. A laptop's primary pointer is its trackpad, even if it has a touch screen.
 * `matchMedia` is missing in jsdom.
 */
const isTouchDevice = (): boolean => globalThis.matchMedia?.("(pointer: coarse)").matches ?? false;

/** Focuses the field, except on a touch device, where the on-screen keyboard would cover the posts. */
function focusUnlessTouch(field: HTMLElement | null): void {
  if (!isTouchDevice()) field?.focus({ preventScroll: true });
}

interface ComposerProps extends DraftSendProps {
  readonly onSubmit: () => void;
  /** A ref that the composer sets to its handler for dropped files. */
  readonly attachRef: Ref<AttachFiles | undefined>;
  readonly autoFocus: boolean;
  readonly presenter: ChatPresenter;
}

export const Composer = /* @__PURE__ */ memo(function Composer(props: ComposerProps): ReactNode {
  const { address, writing, getShown, send, onSubmit, attachRef, autoFocus, presenter } = props;
  const { labels } = presenter;
  const [draft, store] = useSavedDraft(address);
  const [rejections, setRejections] = useState<RejectedFilesByReason | undefined>(undefined);
  const field = useRef<HTMLTextAreaElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const isComposing = useRef(false);
  // Browsers do not report which keyboard a key event came from. On a laptop, tapping the field with a finger or pen
  // may have opened the on-screen keyboard.
  const wasTapped = useRef(false);
  useEffect(() => {
    if (autoFocus) focusUnlessTouch(field.current);
  }, [autoFocus]);
  // Keep a draft visible even if it can no longer be sent.
  const isShown = writing !== "closed" || !draft.isEmpty;
  useAutoHeight(field, draft.text, isShown);
  useImperativeHandle(attachRef, () => (writing === "closed" ? undefined : attach));
  if (!isShown) return null;

  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    if (writing !== "open") return;
    // An input method would insert its unfinished word again after the field is cleared. Blurring the field commits
    // that word first.
    if (isComposing.current) {
      field.current?.blur();
      field.current?.focus();
    }
    setRejections(undefined);
    if (store.submit(send, getShown() ?? [])) onSubmit();
  }
  function sendAnyway(): void {
    store.edit({ location: "remove-if-possible" }, getShown());
    if (store.submit(send, getShown() ?? [])) onSubmit();
  }
  function setFiles(files: readonly File[], rejected?: RejectedFilesByReason): void {
    setRejections(rejected);
    store.edit({ files }, getShown());
    focusUnlessTouch(field.current);
  }
  function attach(offered: readonly AttachmentCandidate[]): void {
    const added = addFiles(draft.files, offered);
    setFiles(added.files, added.rejections);
  }
  function onPaste(event: ClipboardEvent): void {
    const { clipboardData } = event;
    if (isTextPaste(clipboardData.getData("text/plain"), [...clipboardData.files])) return;
    event.preventDefault();
    attach(extractAttachmentCandidates(clipboardData));
  }
  // The pressed button is about to disappear, so move the focus to the field.
  const withFieldFocus = (act: () => void) => () => (act(), focusUnlessTouch(field.current));

  // This is not a `<form>`, so that an app can place the chat inside its own form.
  return (
    <div className="conclave-composer">
      <div className="conclave-tray">
        {draft.submissions.map((submission) => (
          <SubmissionItem
            key={submission.id}
            submission={submission}
            onCancel={withFieldFocus(() => store.cancel(submission.id))}
            presenter={presenter}
          />
        ))}
        <Attachments files={draft.files} onChange={setFiles} presenter={presenter} />
      </div>
      {/* These hints are outside the scrolling list of submissions and attachments, where they could scroll out of
          view. */}
      {draft.files.length > 1 && <p className="conclave-hint">{labels.attached(draft.files.length)}</p>}
      {draft.files.length > 0 && (
        <LocationCheckbox
          files={draft.files}
          isKept={draft.keepsLocation}
          onChange={(isKept) => store.edit({ location: isKept ? "keep" : undefined }, getShown())}
          presenter={presenter}
        />
      )}
      {draft.failure && (
        <SendFailure
          error={draft.failure.error}
          onSendAnyway={writing === "open" ? withFieldFocus(sendAnyway) : undefined}
          presenter={presenter}
        />
      )}
      {rejections && <RejectedFiles rejections={rejections} presenter={presenter} />}
      {draft.isTooLong && <Alert text={labels.tooLong} />}
      <div className="conclave-field">
        <button type="button" aria-label={labels.attach} title={labels.attach} onClick={() => picker.current?.click()}>
          <Icon name="attach" />
        </button>
        <input
          ref={picker}
          type="file"
          multiple
          hidden
          onChange={({ target }) => {
            attach(Array.from(target.files ?? [], (file) => ({ file, isFolder: false })));
            // Reset the input, or choosing the same file again would not fire a change event.
            target.value = "";
          }}
        />
        <textarea
          ref={field}
          value={draft.text}
          rows={1}
          dir="auto"
          placeholder={labels.placeholder}
          enterKeyHint="enter"
          aria-label={labels.messageField}
          aria-invalid={draft.isTooLong}
          onChange={({ target }) => store.edit({ text: target.value }, getShown())}
          onPaste={onPaste}
          onCompositionStart={() => (isComposing.current = true)}
          onCompositionEnd={() => (isComposing.current = false)}
          onPointerDown={({ pointerType }) => (wasTapped.current = pointerType !== "mouse")}
          onKeyDown={(event) => {
            if (isSendKey(event.nativeEvent, { isTouch: wasTapped.current || isTouchDevice() })) submit(event);
          }}
        />
        <button
          type="button"
          className="conclave-primary"
          aria-label={labels.send}
          aria-disabled={writing !== "open" || !draft.canSubmit}
          // Keep the focus in the field, so that a phone's keyboard stays open.
          onMouseDown={(event) => event.preventDefault()}
          onClick={submit}
        >
          <Icon name="send" />
        </button>
      </div>
    </div>
  );
});
