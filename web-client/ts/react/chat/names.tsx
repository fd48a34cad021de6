/** Shows users and agents, by their names or as coloured initials. */
import type { ReactNode } from "react";
import { isAgent, isUser } from "../../rules/addresses.js";
import { markHidden } from "../../rules/content/hidden.js";
import type { Party } from "../../rules/types.js";
import type { Presenter } from "./presenter.js";

/** The number of `data-colour` values in `styles.ts`. */
const COLOURS = 4;

/** A line has little room, and a person matters more than a witness. */
const usersFirst = (parties: readonly Party[]): Party[] => [...parties.filter(isUser), ...parties.filter(isAgent)];

interface PartiesProps {
  readonly parties: readonly Party[];
  readonly show: Presenter;
}

/** Each name and each tag has an element of its own, so that no name can imitate two names, or a tag. */
export function Names({ parties, show }: PartiesProps): ReactNode {
  return (
    <span className="conclave-names">
      {usersFirst(parties).map((party) => {
        // A group has its tags beside its posts.
        const tag = parties.length === 1 ? show.words.tag(party) : undefined;
        return (
          <span key={party}>
            <bdi translate="no">{show.name(party)}</bdi>
            {tag !== undefined && " "}
            {tag !== undefined && <small>{tag}</small>}
          </span>
        );
      })}
    </span>
  );
}

/** The app's title of a conversation. It often has a user's words, and could imitate a name. So always draw `Names` beside it. */
export function Title({ text }: { readonly text: string }): ReactNode {
  return <bdi className="conclave-title">{markHidden(text)}</bdi>;
}

interface AvatarProps {
  /** Chooses the colour. */
  readonly name: string;
  /** Gives the initial. By default the name. */
  readonly label?: string;
  readonly isMissing?: boolean;
}

/** It is decoration: the name is always given as text too. */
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

export function Faces({ parties, show }: PartiesProps): ReactNode {
  return (
    <span className="conclave-faces">
      {usersFirst(parties)
        .slice(0, 2)
        .map((party) => (
          <Avatar key={party} name={show.name(party)} />
        ))}
    </span>
  );
}
