"""Says in which order a screen draws a line: Unicode's bidirectional algorithm, https://www.unicode.org/reports/tr9/.

Start at `drawn`. Classes and rules have the names of that standard. A direction is "L" or "R".
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import groupby

COMBINING = (
    r"\u0300-\u036f\u0483-\u0489\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u064b-\u065f\u0670"
    r"\u06d6-\u06dc\u06df-\u06e4\u0730-\u074a\u08e3-\u0902\u0e31\u0e34-\u0e3a\u0e47-\u0e4e\u0eb4-\u0ebc\u0ec8-\u0ecd"
    r"\u0f90-\u0fbc\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\u2de0-\u2dff\ufe20-\ufe2f"
)

_CLASSES = {
    "L": r"A-Za-z\xc0-\xd6\xd8-\xf6\xf8-\u02af\u0391-\u03ce\u0400-\u0481\u1e00-\u1eff\u200e\u202a\u202c\u202d"
    r"\u3041-\u3096\u4e00-\u9fff\uac00-\ud7a3",
    "R": r"\u05be\u05d0-\u05f4\u200f",
    "AL": r"\u060b\u061b-\u064a\u0671-\u06d5\u0750-\u077f\ufdfc",
    "EN": r"0-9\xb2\xb3\xb9\u06f0-\u06f9",
    "AN": r"\u0660-\u0669\u066b\u066c",
    "ES": r"-+\u2212",
    "ET": r"#$%\xa2-\xa5\xb0\xb1\u066a\u2030-\u2034\u20a0-\u20cf",
    "CS": r",./:\xa0\u060c\u202f",
    "NSM": rf"{COMBINING}\ufe0f",
    "NI": r"\t -~\xa1\xa6-\xa9\xab\xae\xb7\xbb\xbf\xd7\xf7\u2009\u200a\u2010-\u2027\u2066-\u2069\u2122\u2190-\u2211"
    r"\u2214-\u22ff\u25a0-\u26ab\u26ad-\u2767\u2b00-\u2b55\U0001f300-\U0001faff",
}
_CLASS = re.compile("".join(f"(?P<{name}>[{members}])|" for name, members in _CLASSES.items()) + ".")
DIRECTIONS = {"L": "L", "R": "R", "AL": "R"}
_NUMBERS = ("EN", "AN")
# What stands around a pasted phone number.
EMBEDDING = "\u202a\u202c\u202d"
_CLOSERS = {"(": ")", "[": "]", "{": "}"}
_MAX_ISOLATE_DEPTH = 2
_MAX_OPEN_BRACKETS = 63


@dataclass(eq=False)
class Character:
    """One place in a line. The start of an isolate has the characters up to its end in `isolated`."""

    text: str
    type: str
    isolated: list["Character"] = field(default_factory=list)


def parse_line(line: str) -> list[Character] | None:
    """Returns the characters outside the isolates, without joiners; `None` if an isolate is unbalanced or too deep."""
    stack: list[list[Character]] = [[]]
    for match in _CLASS.finditer(re.sub(r"[\u200c\u200d]", "", line)):
        character = Character(match[0], match.lastgroup or "unknown")
        if character.text == "\u2069":
            stack.pop()
        if not stack:
            return None
        stack[-1].append(character)
        if character.text in "\u2066\u2067\u2068":
            stack.append(character.isolated)
        if len(stack) > 1 + _MAX_ISOLATE_DEPTH:
            return None
    return stack[0] if len(stack) == 1 else None


def directions_of(characters: list[Character]) -> list[str]:
    """Returns the direction of each letter and mark."""
    return [DIRECTIONS[character.type] for character in characters if character.type in DIRECTIONS]


def base_direction(characters: list[Character]) -> str:
    """P2 and P3: the direction of the first letter or mark."""
    return next(iter(directions_of([one for one in characters if one.text not in EMBEDDING])), "L")


def isolate_direction(start: Character) -> str:
    """X5a to X5c: the direction in which an isolate is laid out."""
    return {"\u2066": "L", "\u2067": "R"}.get(start.text) or base_direction(start.isolated)


def drawn(characters: list[Character], base: str) -> list[Character]:
    """Returns all characters from left to right, also those in isolates."""
    types = _resolve_numbers(characters, base)
    sides = _resolve_neutrals(characters, types, base)
    # I1, I2 and L1. An odd level runs from right to left.
    levels = {}
    for character, kind, resolved in zip(characters, types, sides, strict=True):
        side = base if character.text == "\t" else resolved
        levels[character] = 2 if kind in _NUMBERS or (side, base) == ("L", "R") else int(side == "R")
    # L2.
    placed = list(characters)
    for lowest in (2, 1):
        for start, end in _runs([levels[character] >= lowest for character in placed]):
            placed[start:end] = reversed(placed[start:end])
    result = []
    for character in placed:
        result.append(character)
        if character.isolated:
            result += drawn(character.isolated, isolate_direction(character))
    return result


def _runs(flags: Iterable[bool]) -> Iterator[tuple[int, int]]:
    """Yields the start and end of each longest run of true flags."""
    end = 0
    for flag, run in groupby(flags):
        start, end = end, end + len(list(run))
        if flag:
            yield start, end


def _resolve_numbers(characters: list[Character], base: str) -> list[str]:
    """W1 to W7: a number takes in its separators and units, and follows the letter before it."""
    # The last item stands for both ends of the line.
    types = [*(character.type for character in characters), base]
    last_letter = [base] * len(types)
    for at, kind in enumerate(types):
        last_letter[at] = kind if kind in DIRECTIONS else last_letter[at - 1]
        if kind == "NSM":
            types[at] = types[at - 1]
        elif last_letter[at] == "AL":
            types[at] = {"EN": "AN", "AL": "R"}.get(kind, kind)
    for at in range(len(characters)):
        if types[at - 1 : at + 2] in (["EN", "ES", "EN"], ["EN", "CS", "EN"], ["AN", "CS", "AN"]):
            types[at] = types[at - 1]
    for start, end in _runs([kind == "ET" for kind in types]):
        if "EN" in (types[start - 1], types[end]):
            types[start:end] = ["EN"] * (end - start)
    return ["L" if (kind, last_letter[at]) == ("EN", "L") else kind for at, kind in enumerate(types[:-1])]


def _bracket_pairs(characters: list[Character]) -> list[tuple[int, int]]:
    """BD16: the positions of each pair of brackets, in the order in which they open. No pair spans an embedding."""
    pairs = []
    stack: list[tuple[int, str]] = []
    for at, character in enumerate(characters):
        if character.text in EMBEDDING:
            stack.clear()
        elif character.text in _CLOSERS:
            stack.append((at, _CLOSERS[character.text]))
        elif depths := [depth for depth, (_, closer) in enumerate(stack) if closer == character.text]:
            pairs.append((stack[depths[-1]][0], at))
            del stack[depths[-1] :]
        if len(stack) > _MAX_OPEN_BRACKETS:
            return []
    return sorted(pairs)


def _resolve_neutrals(characters: list[Character], types: list[str], base: str) -> list[str]:
    """N0 to N2: neutrals go against the base direction only if what surrounds them does. A number counts as R."""
    sides = ["R" if kind in _NUMBERS else DIRECTIONS.get(kind, "NI") for kind in (*types, base)]
    for start, end in _bracket_pairs(characters):
        if inside := set(sides[start:end]) - {"NI"}:
            before = start
            while sides[before] == "NI":
                before -= 1
            sides[start] = sides[end] = base if base in inside else sides[before]
    for start, end in _runs([side == "NI" for side in sides]):
        sides[start:end] = [sides[end] if sides[start - 1] == sides[end] else base] * (end - start)
    return sides[:-1]
