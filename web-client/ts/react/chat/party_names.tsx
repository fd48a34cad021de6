/** Renders users and agents, either by name or as coloured initials. */
import type { ReactNode } from "react";
import { isAgent, isUser } from "../../rules/addresses.js";
import { markHidden } from "../../rules/content/hidden_text.js";
import type { Party } from "../../rules/types.js";
import type { ChatPresenter } from "./presenter.js";

/** The number of `data-colour` values in `styles.ts`. */
const COLOURS = 4;

/**
 * Orders users before agents, because there may not be space for every name, and a person matters more to the reader
 * than an automated member.
 */
const sortUsersFirst = (parties: readonly Party[]): Party[] => [...parties.filter(isUser), ...parties.filter(isAgent)];

interface PartiesProps {
  readonly parties: readonly Party[];
  readonly presenter: ChatPresenter;
}

/**
 * Renders a list of names. Each name and each tag (a label such as the one that identifies an agent) has its own
 * element, so that a name cannot pose as two names or as a tag.
 */
export function PartyNames({ parties, presenter }: PartiesProps): ReactNode {
  return (
    <span className="conclave-names">
      {sortUsersFirst(parties).map((party) => {
        // In a group, a member's tag (such as the label that identifies an agent) is shown beside its posts instead of
        // in this list.
        const tag = parties.length === 1 ? presenter.labels.nameTag(party) : undefined;
        return (
          <span key={party}>
            <bdi translate="no">{presenter.formatName(party)}</bdi>
            {tag !== undefined && " "}
            {tag !== undefined && <small>{tag}</small>}
          </span>
        );
      })}
    </span>
  );
}

/**
 * Renders the app's title for a conversation. A title often contains user input and could imitate a name, so always
 * render `PartyNames` beside it.
 */
export function ConversationTitle({ text }: { readonly text: string }): ReactNode {
  return <bdi className="conclave-title">{markHidden(text)}</bdi>;
}

interface AvatarProps {
  /** The name from which the avatar's colour is derived. */
  readonly name: string;
  /** The text whose first character is shown. Defaults to `name`. */
  readonly label?: string;
  readonly isMissing?: boolean;
}

/**
 * Renders an initial in a coloured circle. It is hidden from screen readers, because the name is always available as
 * text too.
 */
export function Avatar({ name, label = name, isMissing }: AvatarProps): ReactNode {
  const colour = Array.from(name).reduce((hash, letter) => (31 * hash + letter.charCodeAt(0)) % COLOURS, 0);
  const [initial] = label;
  return (
    <span
      className="conclave-avatar"
      aria-hidden
      data-colour={colour}
      data-initial={initial}
      data-missing={isMissing || undefined}
    />
  );
}

export function Avatars({ parties, presenter }: PartiesProps): ReactNode {
  return (
    <span className="conclave-avatars">
      {sortUsersFirst(parties)
        .slice(0, 2)
        .map((party) => (
          <Avatar key={party} name={presenter.formatName(party)} />
        ))}
    </span>
  );
}
