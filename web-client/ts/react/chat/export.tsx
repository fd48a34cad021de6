/**
 * Exports a conversation, and renders the panel that offers the file and warns about missing confirmations or a missing
 * timestamp.
 */
import { type ReactNode, useEffect, useState } from "react";
import type { Party } from "../../rules/types.js";
import { safeFileName } from "../../rules/content/file_name.js";
import { fingerprintOf } from "../../rules/evidence/fingerprint.js";
import { distinctParties } from "../../conversations/rules/membership.js";
import type { ConversationSnapshot } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../views/types.js";
import { useEndpoint } from "../provider.js";
import type { ChatPresenter } from "./presenter.js";
import { hasHistory } from "./rules/post.js";
import { Alert, Button, useAsyncAction } from "./async_action.js";

const NAME_LENGTH_MAX = 60;

interface ExportedFile {
  readonly href: string;
  readonly unconfirmed: readonly Party[];
  readonly hasTimestamp: boolean;
  readonly fingerprint: string;
}

interface ExportState {
  readonly file: ExportedFile | undefined;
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

  async function createExport(signal: AbortSignal): Promise<void> {
    if (endpoint === undefined) return;
    setFile(undefined);
    const fingerprint = await fingerprintOf(await endpoint.registryKey());
    const made = await view.export({ signal });
    const silent = view.members.filter(({ agent }) => agent !== endpoint.address && !made.confirmedBy.includes(agent));
    const unconfirmed = distinctParties(silent);
    setFile({ href: URL.createObjectURL(made), unconfirmed, hasTimestamp: made.timestamp !== undefined, fingerprint });
  }

  function close(): void {
    cancel();
    setFile(undefined);
  }
  const canStart = !isBusy && hasHistory(view) && endpoint !== undefined;
  return { file, isBusy, failure, canStart, start: () => run(createExport), close };
}

interface ExportPanelProps {
  readonly state: ExportState;
  /** The other members, whose names make up the file name. */
  readonly others: readonly Party[];
  readonly verifyUrl: string | undefined;
  readonly onClose: () => void;
  readonly presenter: ChatPresenter;
}

export function ExportPanel({ state, others, verifyUrl, onClose, presenter }: ExportPanelProps): ReactNode {
  const { file, isBusy, failure } = state;
  const { labels } = presenter;
  if (isBusy)
    return (
      <>
        <p>{labels.exporting}</p>
        <div className="conclave-buttons">
          <Button label={labels.cancel} onPress={onClose} />
        </div>
      </>
    );
  if (file === undefined) return <Alert text={failure} />;

  const { href, unconfirmed, hasTimestamp, fingerprint } = file;
  // Members choose their own names, so truncate them, or a long name could push the extension off the file name.
  const download = `${safeFileName(presenter.formatNames(others).slice(0, NAME_LENGTH_MAX))}.jsonl`;
  return (
    <>
      <p>{labels.exported}</p>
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
        <a className="conclave-action conclave-primary" href={href} download={download}>
          {labels.save}
        </a>
        {verifyUrl !== undefined && (
          <a className="conclave-action" href={`${verifyUrl}#${href}`} target="_blank">
            {labels.verifyExport}
          </a>
        )}
        <Button label={labels.close} onPress={onClose} />
      </div>
    </>
  );
}
