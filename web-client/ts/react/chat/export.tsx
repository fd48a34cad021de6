/**
 * Exports a conversation, and renders the panel that offers the file with its attachments, and warns about missing
 * confirmations, attachments or a missing timestamp.
 */
import { type ReactNode, useEffect, useState } from "react";
import { listAttachments, packArchive } from "../../app/archive_export.js";
import type { Party } from "../../rules/types.js";
import { safeFileName } from "../../rules/content/file_name.js";
import { fingerprintOf } from "../../rules/evidence/fingerprint.js";
import { distinctParties } from "../../conversations/rules/membership.js";
import type { ConversationSnapshot } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../views/types.js";
import { useEndpoint } from "../provider.js";
import type { ChatPresenter } from "./presenter.js";
import { RemoveFiles } from "./remove_files.js";
import { hasHistory } from "./rules/post.js";
import { Alert, Button, useAsyncAction } from "./async_action.js";

const NAME_LENGTH_MAX = 60;

interface ExportedFile {
  readonly href: string;
  readonly unconfirmed: readonly Party[];
  readonly hasTimestamp: boolean;
  readonly fingerprint: string;
  readonly hasAttachments: boolean;
}

/** The ZIP file with an export and its attachments. */
interface ExportedArchive {
  readonly href: string;
  readonly missingNames: readonly string[];
}

interface ExportState {
  readonly file: ExportedFile | undefined;
  readonly archive: ExportedArchive | undefined;
  readonly isBusy: boolean;
  readonly failure: string | undefined;
  readonly canStart: boolean;
  readonly start: () => void;
  /** Cancels a running export, or discards the finished file. */
  readonly close: () => void;
}

export function useExport(view: ConversationSnapshot & ConversationActions, presenter: ChatPresenter): ExportState {
  const endpoint = useEndpoint();
  const { isBusy, failure, run, cancel } = useAsyncAction(presenter);
  const [file, setFile] = useState<ExportedFile | undefined>(undefined);
  useEffect(() => file && (() => URL.revokeObjectURL(file.href)), [file]);
  const [archive, setArchive] = useState<ExportedArchive | undefined>(undefined);
  useEffect(() => archive && (() => URL.revokeObjectURL(archive.href)), [archive]);

  async function createExport(signal: AbortSignal): Promise<void> {
    if (endpoint === undefined) return;
    discard();
    const fingerprint = await fingerprintOf(await endpoint.registryKey());
    const made = await view.export({ signal });
    const silent = view.members.filter(({ agent }) => agent !== endpoint.address && !made.confirmedBy.includes(agent));
    const unconfirmed = distinctParties(silent);
    const attachments = await listAttachments(made);
    const hasAttachments = attachments.length > 0;
    signal.throwIfAborted();
    const hasTimestamp = made.timestamp !== undefined;
    setFile({ href: URL.createObjectURL(made), unconfirmed, hasTimestamp, fingerprint, hasAttachments });
    if (!hasAttachments) return;
    const packed = await packArchive(endpoint, made, attachments, signal);
    setArchive({ href: URL.createObjectURL(packed), missingNames: packed.missingFiles.map(({ name }) => name) });
  }

  function discard(): void {
    setFile(undefined);
    setArchive(undefined);
  }
  function close(): void {
    cancel();
    discard();
  }
  const canStart = !isBusy && hasHistory(view) && endpoint !== undefined;
  return { file, archive, isBusy, failure, canStart, start: () => run(createExport), close };
}

interface ExportPanelProps {
  readonly state: ExportState;
  /** The other members, whose names make up the file name. */
  readonly others: readonly Party[];
  readonly verifyUrl: string | undefined;
  readonly removeFiles: () => Promise<void>;
  /** Moves the keyboard focus away from a button that is about to disappear. */
  readonly keepFocus: () => void;
  readonly onClose: () => void;
  readonly presenter: ChatPresenter;
}

export function ExportPanel(props: ExportPanelProps): ReactNode {
  const { state, others, verifyUrl, removeFiles, keepFocus, onClose, presenter } = props;
  const { file, archive, isBusy, failure } = state;
  const { labels } = presenter;
  if (isBusy && file === undefined)
    return (
      <>
        <p>{labels.exporting}</p>
        <div className="conclave-buttons">
          <Button label={labels.cancel} onPress={onClose} />
        </div>
      </>
    );
  if (file === undefined) return <Alert text={failure} />;

  const { href, unconfirmed, hasTimestamp, fingerprint, hasAttachments } = file;
  const complete = hasAttachments ? archive?.href : href;
  const missing = archive?.missingNames ?? [];
  // Members choose their own names, so truncate them, or a long name could push the extension off the file name.
  const download = `${safeFileName(presenter.formatNames(others).slice(0, NAME_LENGTH_MAX))}.jsonl`;
  return (
    <>
      <p>{isBusy ? labels.collectingFiles : archive ? labels.exportedWithFiles : labels.exported}</p>
      <Alert text={failure} />
      {missing.length > 0 && (
        <p className="conclave-caution">
          {labels.filesMissing(presenter.formatShortList(missing, (name) => safeFileName(name)))}
        </p>
      )}
      {unconfirmed.length > 0 && (
        <p className="conclave-caution">{labels.exportUnconfirmed(presenter.formatNames(unconfirmed))}</p>
      )}
      {!hasTimestamp && <p className="conclave-caution">{labels.noTimestamp}</p>}
      <p>
        {labels.fingerprint} <code translate="no">{fingerprint}</code>
      </p>
      {/* "Save" and "check" are links rather than buttons, because browsers block a window that a script opens long
          after the click. */}
      <div className="conclave-buttons">
        {complete !== undefined && (
          <a
            className="conclave-action conclave-primary"
            href={complete}
            download={archive ? `${download}.zip` : download}
          >
            {labels.save}
          </a>
        )}
        {hasAttachments && (
          <a className="conclave-action" href={href} download={download}>
            {labels.saveWithoutFiles}
          </a>
        )}
        {verifyUrl !== undefined && complete !== undefined && (
          <a className="conclave-action" href={`${verifyUrl}#${complete}`} target="_blank">
            {labels.verifyExport}
          </a>
        )}
        <Button label={labels.close} onPress={onClose} />
      </div>
      {hasAttachments && <RemoveFiles removeFiles={removeFiles} keepFocus={keepFocus} presenter={presenter} />}
    </>
  );
}
