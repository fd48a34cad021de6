/** Lets the sender keep the location that is stored in the attached photos and videos. */
import { type ReactNode, useEffect, useId, useState } from "react";
import { readMediaFormat } from "../../../views/remove_locations.js";
import type { ChatPresenter } from "../presenter.js";

/** Returns whether any of `files` is a picture or video. It decides in the same way as a view's `send`. */
function useHasMedia(files: readonly File[]): boolean {
  const [hasMedia, setHasMedia] = useState(false);
  useEffect(() => {
    let isCurrent = true;
    // Expected: a file cannot be read, which sending it will report.
    const formats = files.map((file) => readMediaFormat(file).catch(() => undefined));
    void Promise.all(formats).then((all) => isCurrent && setHasMedia(all.some(Boolean)));
    return () => void (isCurrent = false);
  }, [files]);
  return hasMedia;
}

interface LocationChoiceProps {
  readonly files: readonly File[];
  readonly isKept: boolean;
  readonly onChange: (isKept: boolean) => void;
  readonly presenter: ChatPresenter;
}

export function LocationCheckbox({ files, isKept, onChange, presenter: { labels } }: LocationChoiceProps): ReactNode {
  const hintId = useId();
  if (!useHasMedia(files)) return null;
  return (
    <p className="conclave-location">
      <label>
        <input
          type="checkbox"
          checked={isKept}
          aria-describedby={hintId}
          onChange={({ target }) => onChange(target.checked)}
        />
        {labels.keepLocation}
      </label>
      <span id={hintId} className="conclave-hint">
        {isKept ? labels.locationKept : labels.locationRemoved}
      </span>
    </p>
  );
}
