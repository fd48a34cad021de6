/** Shows a file with its name and size, and the progress of its transfer. Nothing is downloaded until the person asks. */
import { createElement as h, Fragment, type ReactNode, useState } from "react";
import { markHidden } from "../../rules/content/hidden.js";
import type { FilePart } from "../../rules/content/read.js";
import { useEndpoint } from "../provider.js";
import { saveFile } from "./save_file.js";
import type { Presenter } from "./presenter.js";
import { button, useTask } from "./task.js";

type Described = Pick<FilePart, "name" | "size">;

/** `done` is from 0 to 1, or unknown. */
export const progressBar = (label: string, done: number | undefined): ReactNode =>
  h("progress", { "aria-label": label, value: done });

/** A button whose name for screen readers says which file it means. */
export const fileButton = (label: string, { name }: Described, onPress: () => void, isDisabled = false): ReactNode =>
  button(label, onPress, { description: `${label} ${markHidden(name)}`, isDisabled });

export function fileCard({ name, size }: Described, show: Presenter, action?: ReactNode, bar?: ReactNode): ReactNode {
  // The size has its own line, because a name could imitate whatever follows it.
  const about = h("span", {}, h("bdi", { translate: "no" }, markHidden(name)), h("small", {}, show.size(size)), bar);
  return h("div", { className: "conclave-attachment" }, about, action);
}

/** A file that a post names. */
export function PostFile({ file, show }: { readonly file: FilePart; readonly show: Presenter }): ReactNode {
  const endpoint = useEndpoint();
  const { isBusy, alert, run, cancel } = useTask(show);
  const [done, setDone] = useState<number | undefined>(undefined);
  async function download(signal: AbortSignal): Promise<void> {
    setDone(undefined);
    const onProgress = ({ bytes }: { bytes: number }) => setDone(bytes / Math.max(file.size, 1));
    const blob = await endpoint?.download(file, { signal, onProgress });
    if (blob !== undefined) saveFile(blob, file.name);
  }
  const action = isBusy
    ? fileButton(show.words.cancel, file, cancel)
    : fileButton(show.words.download, file, () => run(download), endpoint === undefined);
  return h(Fragment, {}, fileCard(file, show, action, isBusy && progressBar(markHidden(file.name), done)), alert);
}
