"""JSON and base64url. Bad input raises no other error than `ValueError`."""

import base64
import hashlib
import json
import re
from typing import Any

import rfc8785

_LARGEST_EXACT_INTEGER = 2**53 - 1
_MAX_UNSIGNED_DEPTH = 16
# The closing quote is optional, so that an unclosed string is read once, and not again from each quote in it.
_STRING_OR_BRACKET = re.compile(rb'"(?:[^"\\]|\\.)*"?|[\[\]{}]', re.DOTALL)


def canonical(value: Any) -> bytes:
    """Encodes a value as in RFC 8785. Refuses NaN, half a surrogate pair, and an integer beyond 2^53 - 1."""
    try:
        return rfc8785.dumps(value)
    except RecursionError:
        raise ValueError("the value is nested too deeply") from None


def parse_canonical(data: bytes, max_depth: int) -> Any:
    """Decodes JSON that is exactly the canonical form of its value. So no key occurs twice."""
    if nesting_depth(data) > max_depth:
        raise ValueError(f"it has more than {max_depth} levels")
    value = json.loads(data.decode(), parse_int=_parse_integer)
    if canonical(value) != data:
        raise ValueError("it is not canonical JSON")
    return value


def parse_json(data: bytes) -> object:
    """Decodes JSON that nobody has signed. Returns `None` for anything else."""
    try:
        return json.loads(data.decode()) if nesting_depth(data) <= _MAX_UNSIGNED_DEPTH else None
    except ValueError:
        return None


def nesting_depth(data: bytes) -> int:
    """Counts how deeply the objects and lists of a JSON text are nested, without recursion."""
    level = deepest = 0
    for token in _STRING_OR_BRACKET.findall(data):
        level += (token in (b"[", b"{")) - (token in (b"]", b"}"))
        deepest = max(deepest, level)
    return deepest


def _parse_integer(digits: str) -> int | float:
    # Every number of a receipt is a double. It becomes an `int` only where that is the same number.
    number = float(digits)
    return int(number) if abs(number) <= _LARGEST_EXACT_INTEGER else number


def encode_base64url(data: bytes) -> str:
    """Encodes without padding."""
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def decode_base64url(text: str) -> bytes:
    """Decodes the one text that `encode_base64url` gives for some bytes."""
    data = base64.urlsafe_b64decode(text + "==")
    if encode_base64url(data) != text:
        raise ValueError("it is not base64url")
    return data


def digest(value: Any) -> bytes:
    """Returns the SHA-256 of a value's canonical JSON."""
    return hashlib.sha256(canonical(value)).digest()
