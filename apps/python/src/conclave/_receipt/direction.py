"""Judges direction controls, in the steps of "Direction" in `docs/receipt-format.md`. It explains each pattern."""

import re

CONTROLS = r"\u061c\u200e\u200f\u2066-\u2069"
COMBINING = (
    r"\u0300-\u036f\u0483-\u0489\u0591-\u05bd\u05c1\u05c2\u064b-\u065f\u0670\u1ab0-\u1aff\u1dc0-\u1dff"
    r"\u20d0-\u20ff\u2de0-\u2dff\ufe20-\ufe2f"
)

_CLASSES = {
    "L": r"A-Za-z\xc0-\xd6\xd8-\xf6\xf8-\u02af\u0391-\u03ce\u0400-\u0481\u1e00-\u1eff\u3041-\u3096\u4e00-\u9fff"
    r"\uac00-\ud7a3",
    "R": r"\u05be\u05d0-\u05f4\u061b\u061f-\u064a\u0671-\u06d5\u0750-\u077f\ufdfc",
    "": rf"{COMBINING}\r\u200c\u200d\ufe0f",
    "9": r"0-9\u0660-\u0669\u06f0-\u06f9",
    "l": r"\u200e",
    "r": r"\u061c\u200f",
    "<l": r"\u2066",
    "<r": r"\u2067",
    "<": r"\u2068",
    ">": r"\u2069",
    "n": r"\n",
    "_": " ",
    ",": r",\u060c",
    ".": r"./:\u066b\u066c",
    "-": r"-\xa0\u202f",
    "~": r"\u2013",
    "*": r"\t!-+;-~\xa1-\xb1\xbb\xd7\u066a\u2009-\u205e\u20a0-\u20cf\u2190-\u22ff\u2600-\u2775\U0001f300-\U0001faff",
}
_PATTERNS = [(name, re.compile(f"[{members}]")) for name, members in _CLASSES.items()]
_DATE = re.compile(r"(?<!9)(?:99?r\.){1,2}9999(?!9)")
_ISOLATE = re.compile(r"<([^<>n]*)>")
_MAX_ISOLATE_DEPTH = 3
_REORDERS = (
    r"S[^SOo]*o[^SO9]*9[^SO9]*9",
    r"O(?=[^SO9]*9[^SO9]*9)[^SOs]*s[^SO9]*9",
    r"9[^SO9_o]*o[^S9]*9|o[.,]9|9[.,]o",
    r"O[^SO9,s]*s[^SO9,]*O",
)


def misdirects(text: str) -> bool:
    """Whether a text has direction controls that can mislead."""
    if not re.search(f"[{CONTROLS}]", text):
        return False
    if "\u061c" in text and re.search(r"[\u05d0-\u05f4]", text) and re.search("[0-9][^0-9 .,]+[0-9]", text):
        return True
    outer = whole = _DATE.sub("D", _shape(text))
    isolated = []
    for _ in range(_MAX_ISOLATE_DEPTH):
        isolated += _ISOLATE.findall(outer)
        outer = _ISOLATE.sub("I", outer)
    if _is_misplaced(whole) or re.search("[<>]", outer):
        return True
    parts = [outer, *outer.split("n"), *isolated]
    return any(_reorders(part) or (re.fullmatch("[^LRI]*I[^LRI]*I[^LR]*", part) and "R" in whole) for part in parts)


def begins_right_to_left(line: str) -> bool:
    """Whether the first word outside the isolates is written from right to left."""
    return bool(re.match("[^LR]*RR", _ISOLATE.sub("I", _shape(line))))


def _shape(text: str) -> str:
    return "".join(next((name for name, members in _PATTERNS if members.match(letter)), "*9*") for letter in text)


def _is_misplaced(shape: str) -> bool:
    return bool(
        re.search("[lr]{4}|<[lr]*>|L[lr<>]+L|R[lr]+R", shape)
        or (re.search("[RrD]", shape) and re.search("[9D][L.,*-]*[lr<>][L.,*lr<>-]*[9D]", shape))
        or (re.search("(?<!<)[lr]", shape) and not re.search("[R9D]", shape))
    )


def _is_right_to_left(part: str) -> bool:
    surplus = part.count("R") - part.count("L")
    if surplus > 0 and re.match("[^LRlr]*r", part):
        return True
    if surplus < 0 and re.match("[^LRlr]*l", part):
        return False
    return bool(re.match(r"[^LR]*R|D(?:[D_,~]|99?(?:\.99){1,2})*$", part))


def _reorders(part: str) -> bool:
    is_reversed = _is_right_to_left(part)
    if re.search("[Ll][^LlRrnD]*D" if is_reversed else "D", part):
        return True
    if is_reversed:
        part = re.sub(r"l\*?9+(?:[_-]9+)+", "l9", part)
    part = re.sub("9+(?:[.,]9+)*|D", "9", part).replace("9~9", "9")
    line = part.translate(str.maketrans("LlRr", "OoSs" if is_reversed else "SsOo"))
    if re.match("[^SOso]*o", line) and re.search("[OIn]|_$|9.*9|^[^S]*S[^so]*[so].*[S9]", line):
        return True
    placed = "S" + line.replace("n", "S").replace("I", "s9")
    return any(re.search(pattern, placed) for pattern in _REORDERS)
