"""Finds text that a person reads differently from a program: "Misleading text" in `receipt-format.md`.

The patterns list code points, because `unicodedata` and the classes of `re` change with Python's version.
"""

import re
from collections.abc import Iterator
from typing import Any

from .bidi import COMBINING
from .direction import CASED, CONTROLS, PASTED_PHONE, RIGHT_TO_LEFT, begins_right_to_left, misdirects

_INVISIBLE = (
    r"\x00-\x08\v\f\x0e-\x1f\x7f-\x9f\xad\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u200b-\u200d\u2028-\u202e"
    r"\u2060-\u2065\u206a-\u206f\u2800\u3164\ud800-\uf8ff\ufdd0-\ufdef\ufe00-\ufe0f\ufeff\uffa0\ufff0-\ufffc"
    r"\ufffe\uffff\U000110bd\U000110cd\U00013430-\U00013442\U00016fe4\U0001bca0-\U0001bca3\U0001d159"
    r"\U0001d173-\U0001d17a\U0001fffe\U0001ffff\U0002fffe\U0002ffff\U0003fffe-\U0010ffff"
)
_BLANK = r"\t-\r \xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff"
_EMOJI = (
    r"\xa9\xae\u203c\u2049\u2122\u2139\u2194-\u21aa\u231a-\u23ff\u24c2\u25aa-\u27bf\u2934\u2935\u2b05-\u2b55"
    r"\u3030\u303d\u3297\u3299\U0001f000-\U0001faff"
)
_ARABIC = r"\u0620-\u065f\u066e-\u06d5\u0750-\u077f"
_LIKE_LATIN = (
    r"\u0391\u0392\u0395-\u0397\u0399\u039a\u039c\u039d\u039f\u03a1\u03a4\u03a5\u03a7\u03bd\u03bf"
    r"\u0400-\u052f\u1c80-\u1c8f\ua640-\ua69f"
)
_KEY_VARIANT = (
    r"\xa0\xaa\xb5\xba\u0132-\u0133\u013f-\u0140\u0149\u017f\u01c4-\u01cc\u01f1-\u01f3\u02b0-\u02b8"
    r"\u02e0-\u02e4\u0300-\u0374\u037e\u0387\u03f2\u03f9\u061c\u0958-\u095f\u1100-\u11ff\u1d2c-\u1dbf"
    r"\u1f71-\u1f7d\u2000-\u200a\u200e-\u200f\u2011\u2024-\u2026\u202a-\u202f\u205f-\u209f\u2100-\u217f"
    r"\u2460-\u24ff\u2e80-\u3000\u3099-\u309a\u3250-\u33ff\uf900-\ufdff\ufe30-\uffef\U0001ccd6-\U0001ccf9"
    r"\U0001d400-\U0001d7ff\U0001ee00-\U0001eeff\U0001f100-\U0001f1af\U0001fbf0-\U0001fbf9\U0002f800-\U0002fa1d"
)

_FLAGS = "|".join("".join(chr(0xE0000 + ord(letter)) for letter in name) for name in ("gbeng", "gbsct", "gbwls"))
_ORDINARY = re.compile(
    rf"\U0001f3f4(?:{_FLAGS})\U000e007f"
    r"|[0-9#*]\ufe0f\u20e3"
    rf"|[{_EMOJI}][\ufe0e\ufe0f]?(?:\u200d(?=[{_EMOJI}]))?"
    rf"|[{_ARABIC}\u0900-\u0dff][\u200c\u200d]"
    rf"|[A-Za-z0-9\u06f0-\u06f9]\u200c(?=[{_ARABIC}])"
    r"|[\u0e01-\u0edf\u1000-\u109f\u1780-\u17b3\u17b6-\u17dd][\u200b\u200c]"
)
_FALSE_NAME = re.compile(
    rf'[{_INVISIBLE}{CONTROLS}\t\n\r<>:"|?*/\\]|^[.{_BLANK}]|[.{_BLANK}]$|[{_BLANK}]{{3}}'
    r"|^(?:con|conin\$|conout\$|prn|aux|nul|(?:com|lpt)[0-9\xb9\xb2\xb3]) *(?:\.|$)"
    rf"|\.(?:csv|docx?|gif|jpe?g|mp[34]|pdf|png|pptx?|txt|xlsx?)[{_BLANK}]*"
    r"\.(?:app|bat|cmd|com|exe|hta|html?|jar|js|lnk|msi|ps1|scr|sh|svg|vbs)$",
    re.IGNORECASE | re.ASCII,
)
_LIKE_CODE = re.compile(r"[0-9#$%&+/=@\\_|~]|[.:][A-Za-z]")
_SOFT_HYPHEN = re.compile(rf"(?<={CASED}|[\u0300-\u036f])\xad(?={CASED})")
_AT_EDGE = re.compile(r"^[\u200b\u200c\u200e\u2060\ufe0f\ufeff]|[\u200b\u200e\u2060\ufeff]$")
_VARIANT = re.compile(r"(?<=[\u3400-\u9fff\U00020000-\U000323af])[\ufe00-\ufe02\U000e0100-\U000e010f]")
_MAX_STRAYS = 8
_MAX_NAME_BYTES = 255
_GAP_CHARACTERS, _GAP_LINES = 160, 12


def disguises_in(value: Any) -> Iterator[str]:
    """Yields a warning's name for each disguise in the texts and keys of a JSON value."""
    if isinstance(value, dict):
        if re.search(f"[{_KEY_VARIANT}]", "".join(value)):
            yield "look-alike"
        yield from disguises_in([*value, *value.values()])
    elif isinstance(value, list):
        for member in value:
            yield from disguises_in(member)
    elif isinstance(value, str):
        if _hides_text(value):
            yield "hidden-text"
        if re.search(f"[A-Za-z][{_LIKE_LATIN}]|[{_LIKE_LATIN}][A-Za-z]", value):
            yield "look-alike"
        if any(map(_swaps_numbers, value.split("\n"))):
            yield "swapped-numbers"


def tidy_prose(text: str) -> str:
    """Removes the harmless invisible characters of pasted text, unless it hides anything else. Not for data."""
    if not _hides_text(text):
        return text
    kept = "\u200e" if re.search(rf"[{RIGHT_TO_LEFT}\u200f\u2067]", text) else ""

    def tidy_word(word: re.Match[str]) -> str:
        if _LIKE_CODE.search(word[0]):
            return word[0]
        return _AT_EDGE.sub(lambda stray: kept if stray[0] == kept else "", _SOFT_HYPHEN.sub("", word[0]))

    tidy = _VARIANT.sub("", re.sub(r"[^ \t\r\n]+", tidy_word, text))
    strays = len(text) - len(tidy) - text.count("\xad")
    return text if strays > _MAX_STRAYS or _hides_text(tidy) else tidy


def is_false_name(name: str) -> bool:
    """Whether a file's name hides its ending, or cannot be saved as it is."""
    plain = re.sub(r"[\u200c\u200d\ufe0f]", "", name)
    return bool(_FALSE_NAME.search(plain)) or not 0 < len(plain.encode()) <= _MAX_NAME_BYTES


def _hides_text(text: str) -> bool:
    gaps = re.findall(f"[{_BLANK}{CONTROLS}]+", text)
    return bool(
        re.search(f"[{_INVISIBLE}]", _ORDINARY.sub("", PASTED_PHONE.sub(r"\1", text)))
        or re.search(rf"\r(?!\n)|[\u2000-\u200a\u205f]{{2}}|[{COMBINING}\u200b-\u200d]{{9}}", text)
        or any(len(gap) >= _GAP_CHARACTERS or gap.count("\n") >= _GAP_LINES for gap in gaps)
        or misdirects(text)
    )


def _swaps_numbers(line: str) -> bool:
    following = re.findall(f"[{RIGHT_TO_LEFT}]([^A-Za-z{RIGHT_TO_LEFT}]*)", line)
    return (
        len(following) < len(re.findall("[A-Za-z]", line))
        and any(len(re.findall("[0-9]+(?:[.,:/][0-9]+)*", rest)) > 1 for rest in following)
        and not begins_right_to_left(line)
    )
