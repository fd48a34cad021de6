/** A chat's button "Export", and the panel that offers the file and says what it lacks. */
import { createElement as h, type ReactNode, useEffect, useState } from "react";
import type { Party } from "../../rules/types.js";
import { safeFileName } from "../../rules/content/file_name.js";
import { fingerprintOf } from "../../rules/evidence/fingerprint.js";
import { partiesOf } from "../../conversations/rules/membership.js";
import type { ConversationSnapshot } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../conversations/types.js";
import { useEndpoint } from "../provider.js";
import type { Presenter } from "./presenter.js";
import { hasHistory } from "./rules/post.js";
import { button, useTask } from "./task.js";

const NAME_LENGTH_MAX = 60;

interface ExportedFile {
  readonly href: string;
  readonly unconfirmed: readonly Party[];
  readonly hasTimestamp: boolean;
  readonly fingerprint: string;
}

interface ExportOptions {
  /** The file's name, without its extension. */
  readonly name: string;
  readonly verifyUrl: string | undefined;
  /** The pressed button will go, so the keyboard's focus must move. */
  readonly onClose: () => void;
}

export function useExport(
  view: ConversationSnapshot & ConversationActions,
  { name, verifyUrl, onClose }: ExportOptions,
  show: Presenter,
): { button: ReactNode; panel: ReactNode } {
  const { words } = show;
  const endpoint = useEndpoint();
  const { isBusy, alert, run, cancel } = useTask(show);
  const [file, setFile] = useState<ExportedFile | undefined>(undefined);
  useEffect(() => file && (() => URL.revokeObjectURL(file.href)), [file]);

  async function make(signal: AbortSignal): Promise<void> {
    if (endpoint === undefined) return;
    setFile(undefined);
    const fingerprint = await fingerprintOf(await endpoint.registryKey());
    // The answer of a blocked member would not be read.
    const made = await view.export(view.isBlocked ? { signal, confirm: false } : { signal });
    const silent = view.members.filter(({ agent }) => agent !== endpoint.address && !made.confirmedBy.includes(agent));
    const unconfirmed = partiesOf(silent);
    setFile({ href: URL.createObjectURL(made), unconfirmed, hasTimestamp: made.timestamp !== undefined, fingerprint });
  }

  function offer({ href, unconfirmed, hasTimestamp, fingerprint }: ExportedFile): ReactNode[] {
    // A member chooses her name, and must not push the extension out of it.
    const download = `${safeFileName(name.slice(0, NAME_LENGTH_MAX))}.jsonl`;
    // Links, because a browser blocks a window that opens long after the click.
    const save = { className: "conclave-action conclave-primary", href, download };
    const check = { className: "conclave-action", href: `${verifyUrl}#${href}`, target: "_blank" };
    return [
      h("p", {}, words.exported),
      unconfirmed.length > 0 && h("p", { className: "conclave-caution" }, words.unconfirmed(show.names(unconfirmed))),
      !hasTimestamp && h("p", { className: "conclave-caution" }, words.noTimestamp),
      h("p", {}, `${words.fingerprint} `, h("code", { translate: "no" }, fingerprint)),
      h(
        "div",
        { className: "conclave-buttons" },
        h("a", save, words.save),
        verifyUrl !== undefined && h("a", check, words.check),
        button(words.close, () => (onClose(), setFile(undefined))),
      ),
    ];
  }

  const waiting = [
    h("p", {}, words.exporting),
    h(
      "div",
      { className: "conclave-buttons" },
      button(words.cancel, () => (onClose(), cancel())),
    ),
  ];
  return {
    button: button(words.export, () => run(make), {
      isDisabled: isBusy || !hasHistory(view) || endpoint === undefined,
    }),
    panel: h(
      "div",
      { className: "conclave-export", "aria-live": "polite" },
      ...(file ? offer(file) : isBusy ? waiting : [alert]),
    ),
  };
}
