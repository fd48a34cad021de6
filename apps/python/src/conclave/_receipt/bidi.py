"""Asks `python-bidi` in which order a screen draws a line. Start at `drawn`.

The classes are those of Unicode's bidirectional algorithm, https://www.unicode.org/reports/tr9/.
A direction is "L" or "R".
"""

import re
from dataclasses import dataclass, field
from itertools import groupby

from bidi import get_display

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
# What stands around a pasted phone number.
EMBEDDING = "\u202a\u202c\u202d"
_MAX_ISOLATE_DEPTH = 2
_CONTINUATION_BYTES = range(0x80, 0xC0)

# The library gets one of these in place of each character, so that its version of Unicode changes no verdict.
_STAND_INS = {"L": "a", "R": "\u05d0", "AL": "\u0627", "EN": "0", "AN": "\u0660", "ES": "+", "ET": "$", "CS": ","}
_STAND_INS |= {"NSM": "\u0300", "NI": "!"}
# The algorithm has rules for these characters themselves.
_SPECIAL = f"\t()[]{{}}{EMBEDDING}"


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
    placed = characters
    levels = dict(zip(characters, _levels(characters, base), strict=True))
    # The library's own reordering returns a text, which does not say where each character came from. This is rule L2.
    for lowest in range(max(levels.values(), default=0), 0, -1):
        raised = {character for character, level in levels.items() if level >= lowest}
        runs = groupby(placed, raised.__contains__)
        placed = [character for is_raised, run in runs for character in (reversed([*run]) if is_raised else run)]
    # Each isolate is drawn alone. Given a whole line, the library can turn a bracket after an isolate the wrong way.
    result = []
    for character in placed:
        result.append(character)
        if character.isolated:
            result += drawn(character.isolated, isolate_direction(character))
    return result


def _levels(characters: list[Character], base: str) -> list[int]:
    """Returns each character's embedding level. An odd level runs from right to left."""
    line = "".join(one.text if one.text in _SPECIAL else _STAND_INS[one.type] for one in characters)
    # The report has a level for each byte of UTF-8, from before rule L1 gives a tab the line's level.
    report = str(get_display(line, base_dir=base, debug=True)).partition("paragraphs")[0]
    return [
        int(base == "R") if byte == ord("\t") else int(level)
        for byte, level in zip(line.encode(), re.findall(r"Level\(\s*(\d+)", report), strict=True)
        if byte not in _CONTINUATION_BYTES
    ]
