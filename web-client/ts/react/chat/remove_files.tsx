/** The button that deletes a conversation's files from this device. It asks first, because they may have expired. */
import { type ReactNode, useState } from "react";
import { Alert, Button, useAsyncAction } from "./async_action.js";
import type { ChatPresenter } from "./presenter.js";

interface RemoveFilesProps {
  readonly removeFiles: () => Promise<void>;
  /** Moves the keyboard focus away from a button that is about to disappear. */
  readonly keepFocus: () => void;
  readonly presenter: ChatPresenter;
}

export function RemoveFiles({ removeFiles, keepFocus, presenter }: RemoveFilesProps): ReactNode {
  const { labels } = presenter;
  const [step, setStep] = useState<"offered" | "asking" | "removed">("offered");
  const { failure, run } = useAsyncAction(presenter);
  if (step === "removed") return <p>{labels.filesRemoved}</p>;
  const isAsking = step === "asking";
  const remove = (): void => (keepFocus(), run(() => removeFiles().then(() => setStep("removed"))));
  return (
    <>
      {isAsking && <p className="conclave-caution">{labels.confirmRemoveFiles}</p>}
      <div className="conclave-buttons">
        <Button
          label={isAsking ? labels.cancel : labels.removeFiles}
          onPress={() => setStep(isAsking ? "offered" : "asking")}
        />
        {isAsking && <Button label={labels.remove} onPress={remove} />}
      </div>
      <Alert text={failure} />
    </>
  );
}
