"""The form of a receipt: which fields each object has, and which values they may have.

A rule is a function that says whether any JSON value fits. An error names the field, and never quotes the file.
"""

import re
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, Literal, TypeAlias, get_args

from .._encoding import canonical, decode_base64url, nesting_depth, parse_canonical
from .._errors import InvalidReceiptError

Outcome: TypeAlias = Literal["approved", "edited", "rejected", "withdrawn", "expired"]
JsonObject: TypeAlias = dict[str, Any]
_Rule: TypeAlias = Callable[[Any], bool]

MAX_RECEIPT_BYTES = 131_072
_MAX_FILE_BYTES = 26_214_400
ROTATION_BYTES = 128
_MAX_ROTATIONS = 64
_MAX_STATEMENT_BYTES = 32_768
_MAX_STATEMENT_DEPTH = 48
_MAX_DECISIONS = 6


def parse_receipt(data: bytes) -> JsonObject:
    """Returns the JSON of a file that has the form of a receipt. No signature is checked yet.

    Raises:
        InvalidReceiptError: With the problem `malformed` or `newer-format`.
    """
    try:
        _require(len(data) <= MAX_RECEIPT_BYTES, f"it has more than {MAX_RECEIPT_BYTES} bytes")
        receipt: JsonObject = parse_canonical(data.strip(b" \t\n\r"), _MAX_STATEMENT_DEPTH + 2)
        match receipt:
            case {"request": {"payload": {"version": int(version) | float(version)}}} if version > 1:
                raise InvalidReceiptError("newer-format", "The receipt has a newer format. Update this package.")
        _require_fields("the receipt", receipt, _RECEIPT)
        _require_request(_require_statement("request", receipt["request"], _REQUEST))
        for decision in receipt["decisions"]:
            payload = _require_statement("decision", decision, _DECISION)
            _require(payload["verdict"] == "approve" or payload["edit"] is None, "a rejection has an edit")
        _require_statement("outcome", receipt["outcome"], _OUTCOME)
    except ValueError as error:
        raise InvalidReceiptError("malformed", f"The file is not a receipt: {error}.") from None
    return receipt


def parse_claims(payload: str) -> JsonObject:
    """Returns the claims in the payload of a card.

    Raises:
        InvalidReceiptError: With the problem `card`.
    """
    try:
        claims: JsonObject = parse_canonical(decode_base64url(payload), _MAX_STATEMENT_DEPTH)
        _require(_is_object(claims), "they are not an object")
        _require_fields("the card", {name: claims.get(name) for name in _CLAIMS}, _CLAIMS)
    except ValueError as error:
        raise InvalidReceiptError("card", f"The claims of a card are invalid: {error}.") from None
    return claims


def _require(condition: bool, otherwise: str) -> None:
    if not condition:
        raise ValueError(otherwise)


def _require_fields(name: str, value: Any, rules: Mapping[str, _Rule]) -> None:
    _require(_is_object(value) and value.keys() == rules.keys(), f"{name} must have exactly {', '.join(rules)}")
    for field, fits in rules.items():
        _require(fits(value[field]), f"`{field}` of {name} is invalid")


def _require_statement(kind: str, statement: Any, rules: Mapping[str, _Rule]) -> JsonObject:
    _require_fields(f"the {kind}'s statement", statement, _STATEMENT)
    encoded = canonical(statement)
    _require(len(encoded) <= _MAX_STATEMENT_BYTES, f"the {kind} is too large")
    _require(nesting_depth(encoded) <= _MAX_STATEMENT_DEPTH, f"the {kind} has too many levels")
    payload: JsonObject = statement["payload"]
    _require_fields(f"the {kind}", payload, {"kind": _one_of(kind), **_PAYLOAD, **rules})
    return payload


def _require_request(request: JsonObject) -> None:
    to, editable = request["to"], request["editable"]
    _require(to == sort_parties(to), "the addressees are not sorted, or one occurs twice")
    _require(request["by"] not in to, "the asker is an addressee")
    _require(request["need"] <= len(to), "the request needs more approvals than it has addressees")
    if editable is not None:
        _require(request["need"] == 1, "an editable request needs more than one approval")
        _require(all(map(_is_object, editable.values())), "a schema is not an object")
        _require(_is_object(request["input"]) and editable.keys() <= request["input"].keys(), "no such key to edit")


def sort_parties(parties: list[str]) -> list[str]:
    """Returns each party once, in the order of a request's `to`."""
    return sorted(set(parties), key=lambda party: party.encode("utf-16-be", "surrogatepass"))


def _is_any(_: Any) -> bool:
    return True


def _is_text(value: Any) -> bool:
    return isinstance(value, str)


def _is_object(value: Any) -> bool:
    return isinstance(value, dict)


def _is_filled_object(value: Any) -> bool:
    return _is_object(value) and len(value) > 0


def _is_party(value: Any) -> bool:
    if _is_text(value) and value.startswith("user:"):
        return 1 <= len(value.removeprefix("user:").encode()) <= 256
    return _matches("agent:[a-z0-9-]+")(value)


def _one_of(*texts: str) -> _Rule:
    return lambda value: value in texts


def _or_null(fits: _Rule) -> _Rule:
    return lambda value: value is None or fits(value)


def _matches(pattern: str) -> _Rule:
    return lambda value: _is_text(value) and re.fullmatch(pattern, value, re.ASCII | re.DOTALL) is not None


def _whole_number(least: int, most: int) -> _Rule:
    # `isinstance` would accept `True`.
    return lambda value: type(value) is int and least <= value <= most


def _list_of(fits: _Rule, least: int = 0, most: int = MAX_RECEIPT_BYTES) -> _Rule:
    return lambda value: isinstance(value, list) and least <= len(value) <= most and all(map(fits, value))


def _object(**rules: _Rule) -> _Rule:
    return lambda value: (
        _is_object(value) and value.keys() == rules.keys() and all(fits(value[name]) for name, fits in rules.items())
    )


def _bytes(*lengths: int, prefix: str = "") -> _Rule:
    def fits(value: Any) -> bool:
        try:
            return (
                _is_text(value) and value.startswith(prefix) and len(decode_base64url(value[len(prefix) :])) in lengths
            )
        except ValueError:
            return False

    return fits


def _time(fraction: str) -> _Rule:
    has_pattern = _matches(rf"\d{{4}}-\d\d-\d\dT([01]\d|2[0-3]):\d\d:\d\d{fraction}Z")

    def fits(value: Any) -> bool:
        try:
            return has_pattern(value) and parse_time(value).year >= 1970
        except ValueError:
            return False

    return fits


def parse_time(text: str) -> datetime:
    """Reads a time of a receipt. Python 3.10 does not know the `Z`."""
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


_TEXT = "[A-Za-z0-9_-]+"
_MEDIA_TYPE_PART = "[a-z0-9][a-z0-9!#$&^_.+-]{0,126}"
_TIME = _time(r"\.\d{3}")
_REGISTRY_TIME = _time("")
_HASH = _bytes(32)

_IS_RETIRED = _object(state=_one_of("retired"), since=_REGISTRY_TIME)
_IS_NOT_RETIRED = _object(state=_one_of("active", "suspended", "unknown"), since=lambda value: value is None)
_TIMESTAMP = {"signature": _matches(_TEXT), "time": _REGISTRY_TIME}


def _is_states(value: Any) -> bool:
    return _is_object(value) and all(_IS_RETIRED(state) or _IS_NOT_RETIRED(state) for state in value.values())


def _is_timestamp(value: Any) -> bool:
    return _object(**_TIMESTAMP)(value) or _object(**_TIMESTAMP, states=_is_states)(value)


_RECEIPT = {
    "request": _is_any,
    "decisions": _list_of(_is_any, most=_MAX_DECISIONS),
    "outcome": _is_any,
    "registryKey": _bytes(32),
    "rotations": _bytes(*(count * ROTATION_BYTES for count in range(_MAX_ROTATIONS + 1))),
    "timestamp": _or_null(_is_timestamp),
}
_STATEMENT = {
    "card": _object(
        payload=_matches(_TEXT),
        signatures=_list_of(_object(protected=_matches(_TEXT), signature=_matches(_TEXT)), 1, 1),
    ),
    "payload": _is_object,
    "jws": _matches(rf"{_TEXT}\.\.{_TEXT}"),
}
_PAYLOAD = {"version": _whole_number(1, 1), "at": _TIME, "by": _is_party}
_FILE = _object(
    name=_matches(".{1,255}"),
    type=_matches(f"{_MEDIA_TYPE_PART}/{_MEDIA_TYPE_PART}"),
    size=_whole_number(0, _MAX_FILE_BYTES),
    sha256=_matches("[0-9a-f]{64}"),
)
_REQUEST = {
    "key": _matches(r"[^\x00-\x1f\x7f-\x9f]{1,128}"),
    "to": _list_of(_is_party, 1, 32),
    "need": _whole_number(1, _MAX_DECISIONS),
    "text": _is_text,
    "input": _is_any,
    "editable": _or_null(_is_filled_object),
    "files": _list_of(_FILE),
    "expiresAt": _TIME,
    "salt": _bytes(16),
}
_DECISION = {
    "request": _HASH,
    "verdict": _one_of("approve", "reject"),
    "edit": _or_null(_is_filled_object),
    "note": _or_null(_is_text),
}
_OUTCOME = {
    "request": _HASH,
    "outcome": _one_of(*get_args(Outcome)),
    "decisions": _list_of(_HASH, most=_MAX_DECISIONS),
    "note": _or_null(_is_text),
}
_CLAIMS: dict[str, _Rule] = {
    "agentId": _bytes(16, prefix="agt_"),
    "agentName": _matches(r"(?=.{3,32}\Z)[a-z0-9]+(-[a-z0-9]+)*"),
    "principalId": _is_text,
    "publicKey": lambda value: _is_object(value) and _bytes(32)(value.get("x")),
    "issuedAt": _REGISTRY_TIME,
}
