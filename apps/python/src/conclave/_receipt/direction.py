"""Judges whether direction controls change how a text reads: "Direction" in `apps/approvals/docs/receipt-format.md`.

It draws each line with its controls and without them. Honest controls repair a line: whatever they move ends up as it
was written. Any other move misleads. Start at `misdirects`.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import pairwise

from . import bidi
from .bidi import COMBINING, DIRECTIONS, Character

_MARKS = r"\u061c\u200e\u200f"
CONTROLS = rf"{_MARKS}\u2066-\u2069"
RIGHT_TO_LEFT = r"\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\U00010800-\U00010fff\U0001e800-\U0001efff"
PASTED_PHONE = re.compile(
    r"(?<![^ \n])[\u202a\u202d]([+(0-9][-+(). \xa0\u20110-9]{1,30}[0-9])\u202c(?![^ \r\n.,?!\u060c])"
)
_CONTROL = re.compile(f"[{CONTROLS}{bidi.EMBEDDING}]")
_CAN_REORDER = re.compile(rf"[{RIGHT_TO_LEFT}\u200f\u2067]")

_DIGIT = r"[0-9\xb2\xb3\xb9\u0660-\u0669\u06f0-\u06f9]"
_SIGN = r"[-+\u2010-\u2015\u2212]"
_SPACE = r"[ \xa0\u2009\u200a\u202f]"
_CURRENCY = r"[$\xa2-\xa5\u20a0-\u20cf]"
CASED = r"[A-Za-z\xc0-\xd6\xd8-\u02af\u0391-\u0481\u1e00-\u1eff]"
_UNCASED = r"[\u05d0-\u05ea\u0620-\u064a\u0671-\u06d3]"

_NEEDLESS = re.compile(
    # Four marks in a row, or an isolate without content.
    rf"[{_MARKS}]{{4}}|[\u2066-\u2068][{_MARKS}]*\u2069"
    # Inside a word or a number: "pay<LRM>pal", "1<LRM>000".
    rf"|{CASED}[{COMBINING}]*[{CONTROLS}]+{CASED}|{_UNCASED}[{COMBINING}]*[{_MARKS}]+{_UNCASED}"
    rf"|{_DIGIT}[.,]?[{CONTROLS}]+[.,]?{_DIGIT}"
)
# A mark in a text without digits, or in a lone name: "admin7<LRM>". Only right-to-left writing needs one.
_STRAY_MARK = re.compile(rf"^(?![\s\S]*[0-9])[\s\S]*[{_MARKS}]|^[A-Za-z][!-~]*[{_MARKS}][!-~{_MARKS}]*\Z")
_RIGHT_TO_LEFT_LETTER = re.compile(rf"(?!\u061c)[{RIGHT_TO_LEFT}]")
# A screen can move such a space to the end of the line, and `drawn` does not.
_TRAILING_SPACE = re.compile(rf"{_SPACE}[\t\u2069]")

# What continues a number: "1,000", "12-34", "1 000".
_SEPARATOR = rf"(?:[.,:/'\u066b\u066c\u2019]|{_SIGN}|{_SPACE}(?={_DIGIT}{{3}}(?!{_DIGIT})))"
# ".50"
_FRACTION = f"[.,]{_DIGIT}+(?!~|{_SEPARATOR}?{_DIGIT})"
# A number with its signs, such as "-$1,000.50" or "40-"; or a sign alone.
_AMOUNT = re.compile(f"(?:{_SIGN}{_CURRENCY}?)?(?:{_FRACTION}|{_DIGIT}+(?:{_SEPARATOR}{_DIGIT}+)*){_SIGN}?|{_SIGN}")
# The en dash of a range is no minus sign.
_RANGE_DASH = re.compile(rf"(?<={_DIGIT})\u2013(?={_DIGIT})")
_DATE = f"(?:{_DIGIT}{{1,2}}/){{1,2}}{_DIGIT}{{4}}"
_TIME = f"{_DIGIT}{{1,2}}(?::{_DIGIT}{{2}}){{1,2}}"
# Arabic writes these from right to left: "5/3/2026", and a sign before Arabic digits.
_REVERSIBLE = re.compile(rf"{_DATE}|{_SIGN}[\u0660-\u0669\u066b\u066c]+")
# Persian writes a minus, the currency's name, and then the digits. A screen can show that minus beside the digits.
_PERSIAN_PRICE = re.compile(rf"\u2212{_UNCASED}+{_SPACE}?(?=[\u06f0-\u06f9])")
# "5/3/2026, 13:00" has no letter to show that it is Arabic.
_ONLY_DATES = re.compile(rf"{_DATE}(?:(?:{_SPACE}|[,\u060c\u2013~])+(?:{_DATE}|{_TIME}))*")
# What stands between the groups of a phone number or an account number.
_GROUP_GAP = re.compile(f"(?:{_SPACE}|[()])*")
# What parts two words so that they are no phrase.
_PHRASE_END = re.compile(rf"[,\u060c\u2066-\u2069]|{_DIGIT}")


def misdirects(text: str) -> bool:
    """Whether a text has direction controls that can mislead."""
    if not _CONTROL.search(text):
        return False
    if _NEEDLESS.search(text) or (_STRAY_MARK.search(text) and not _RIGHT_TO_LEFT_LETTER.search(text)):
        return True
    parsed = [bidi.parse_line(line) for line in re.split(r"\r?\n", _RANGE_DASH.sub("~", text))]
    if None in parsed:
        return True
    if not _CAN_REORDER.search(text):
        return False
    lines = [line for line in parsed if line]
    whole = [character for line in lines for character in line]
    if _TRAILING_SPACE.search(text) or any(
        one.type == "unknown" or "\t" in _text(one.isolated) for one in _flat(whole)
    ):
        return True
    # A page can take the direction from the whole text, or from each line.
    of_text = _directions(whole, bidi.base_direction(whole))
    views = [(line, each) for line in lines for each in {of_text, _directions(line, bidi.base_direction(line))}]
    isolates = [start for start in _flat(whole) if start.isolated]
    views += [(start.isolated, _directions(start.isolated, bidi.isolate_direction(start))) for start in isolates]
    return any(
        _Layouts(part, base, reading).misleads()
        for part, (base, reading) in views
        if base != reading or _CONTROL.search(_text(part))
    )


def begins_right_to_left(line: str) -> bool:
    """Whether the first word outside the isolates is written from right to left."""
    outside = [character for character in _visible(bidi.parse_line(line) or []) if character.type != "NSM"]
    start = next((at for at, character in enumerate(outside) if character.type in DIRECTIONS), 0)
    return bool(re.match(f"{_UNCASED}{{2}}", _text(outside[start : start + 2])))


class _Layouts:
    """A line or an isolate's content in three orders: as written, as shown, and as shown without its controls."""

    def __init__(self, part: list[Character], base: str, reading: str) -> None:
        self._part = part
        self._reading = reading
        self._written = _visible(_flat(part))
        self._shown = _visible(bidi.drawn(part, base))
        self._plain = bidi.drawn(self._written, reading)
        self._isolates = {inner: outer for outer in part for inner in _flat(outer.isolated)}

    def misleads(self) -> bool:
        return self._shown != self._plain and (self._changes_amount() or self._swaps_amounts() or self._swaps_letters())

    def _changes_amount(self) -> bool:
        """For example, "Pay <RLM>-40" shows "40-"."""
        written, shown, plain = _amounts(self._written), _amounts(self._shown), _amounts(self._plain)
        # Each digit is in an amount in all three orders.
        triples = {(written[one], shown[one], plain[one]) for one in written if _is_digit(one)}
        negative = {price.end() for price in _PERSIAN_PRICE.finditer(_text(self._written))}
        forms = {amount: _forms(amount[0], is_negative=amount.start() in negative) for amount in set(written.values())}
        return any(seen[0] not in (*forms[amount], without[0]) for amount, seen, without in triples)

    def _swaps_amounts(self) -> bool:
        """For example, "Pay <RLM>10 50" shows "50 10"."""
        amounts = _amounts(self._written)
        for one, following, between, direction in self._swaps(amounts):
            gap = _text(_visible(between))
            if amounts[one] is amounts[following] or gap == "~" or (not _is_digit(one) and direction == "L"):
                continue
            is_grouped = _is_digit(one) and _is_digit(following) and _GROUP_GAP.fullmatch(gap)
            if direction != ("L" if is_grouped else self._reading):
                return True
        return False

    def _swaps_letters(self) -> bool:
        """For example, "<RLM>Ann <RLM>pays <RLM>Ben" shows "Ben pays Ann"."""
        letters = [character for character in self._written if character.type in DIRECTIONS]
        for one, following, between, direction in self._swaps(letters):
            own, other = bidi.directions_of([one, following])
            if direction != (own if own == other and not _PHRASE_END.search(_text(between)) else self._reading):
                return True
        return False

    def _swaps(self, sequence: Iterable[Character]) -> Iterator[tuple[Character, Character, list[Character], str]]:
        """Yields the neighbours that the controls swap, what is written between them, and their new direction."""
        every = _flat(self._part)
        written, shown, plain = ({one: at for at, one in enumerate(row)} for row in (every, self._shown, self._plain))
        for one, following in pairwise(sequence):
            direction, without = ("L" if place[one] < place[following] else "R" for place in (shown, plain))
            # A pair within one isolate is judged with that isolate.
            if direction != without and self._isolates.get(one, one) is not self._isolates.get(following):
                yield one, following, every[written[one] + 1 : written[following]], direction


def _directions(part: list[Character], base: str) -> tuple[str, str]:
    """Returns the screen's direction and the reader's. She follows the first letter, unless most fit the screen."""
    every = _visible(_flat(part))
    letters = bidi.directions_of(_visible(part)) or bidi.directions_of(every)
    follows_screen = letters.count(base) > len(letters) / 2 or _ONLY_DATES.fullmatch(_text(every))
    return base, base if follows_screen else next(iter(letters), "L")


def _forms(amount: str, *, is_negative: bool) -> list[str]:
    """Returns how a screen may show an amount."""
    forms = [amount, f"\u2212{amount}"] if is_negative else [amount]
    if _REVERSIBLE.fullmatch(amount):
        forms.append("".join(reversed(re.split(f"(/|{_SIGN})", amount))))
    return forms


def _amounts(part: list[Character]) -> dict[Character, re.Match[str]]:
    return {one: amount for amount in _AMOUNT.finditer(_text(part)) for one in part[amount.start() : amount.end()]}


def _is_digit(character: Character) -> bool:
    return bool(re.match(_DIGIT, character.text))


def _flat(part: list[Character]) -> list[Character]:
    return [inner for outer in part for inner in ([outer, *_flat(outer.isolated)] if outer.isolated else [outer])]


def _visible(part: list[Character]) -> list[Character]:
    return [character for character in part if not _CONTROL.match(character.text)]


def _text(part: list[Character]) -> str:
    return "".join(character.text for character in part)
