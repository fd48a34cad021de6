import type { Approval } from "@conclave/client/react";
import { Action, save } from "./parts.tsx";

/** New values for keys of a request's `input`. */
export type Edit = Approval["editable"][string];

interface Props {
  request: Approval;
  /** A decision's edit, which is shown beside the old values. */
  edit?: Edit;
  /** With it, the editable numbers and texts are fields. */
  onEdit?: (change: Edit) => void;
}

const show = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value));

/** Shows the input, the files and the warnings. Leave none out: the receipt says that the person approved all of it. */
export function Subject({ request: { input, editable, files, warnings }, edit = {}, onEdit }: Props) {
  const isObject = typeof input === "object" && input !== null && !Array.isArray(input);

  function field(name: string, value: unknown) {
    if (Object.hasOwn(edit, name)) return `${show(value)} → ${show(edit[name])}`;
    const isNumber = typeof value === "number";
    if (!onEdit || !Object.hasOwn(editable, name) || !(isNumber || typeof value === "string")) return show(value);
    // `approve` checks the new value against the whole schema.
    const { minimum, maximum } = editable[name] as { minimum?: number; maximum?: number };
    return (
      <input
        aria-label={name}
        type={isNumber ? "number" : "text"}
        min={minimum}
        max={maximum}
        defaultValue={value}
        onChange={({ target }) => onEdit({ [name]: isNumber ? Number(target.value) : target.value })}
      />
    );
  }

  return (
    <>
      {input !== undefined && (
        <dl>
          {Object.entries(isObject ? input : { input }).map(([name, value]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{field(name, value)}</dd>
            </div>
          ))}
        </dl>
      )}
      {files.map((file, at) => (
        <Action key={at} className="file" run={async () => save(await file.blob(), file.name)}>
          {file.name} <span className="quiet">{Math.ceil(file.size / 1000)} kB</span>
        </Action>
      ))}
      {warnings.map((warning) => (
        <p key={warning} className="note">
          {warning}
        </p>
      ))}
    </>
  );
}
