"""The reasons to read a valid receipt with care: "Warnings" in `apps/approvals/docs/receipt-format.md`."""

import re
from dataclasses import replace
from datetime import datetime, timedelta

from .approval import Approval
from .disguises import disguises_in, is_false_name, tidy_prose
from .form import JsonObject, parse_claims, parse_time

WARNING_TEXTS = {
    "asker-time": "the asker's time does not fit the Registry's",
    "file-name": "a file's name hides its ending, or would be saved differently",
    "files": "a file of the request is not compared, or has another size",
    "hidden-text": "the request or the edit has hidden characters",
    "inactive-signer": "a signer was retired, suspended or not listed, and its signature is not proved to be older",
    "late-signer": "a decision's signer was registered after the request had ended",
    "look-alike": "the request or the edit has letters that look like others",
    "names": "a signer's name can be mistaken for another",
    "swapped-numbers": "a screen can show numbers in another order than a program reads them",
    "unchecked-signer": "the Registry's date does not say whether a signer was retired or suspended",
    "undated": "the Registry has not dated the receipt",
}

_MAX_CLOCK_SKEW = timedelta(minutes=5)
# No Registry signed states before this time. Anybody can still ask for a timestamp without them.
_STATES_SINCE = "2026-12-31T00:00:00Z"


def warnings_of(receipt: JsonObject) -> tuple[str, ...]:
    """Returns the sorted warnings of a valid receipt, for a reader who has none of its files."""
    request, timestamp = receipt["request"]["payload"], receipt["timestamp"]
    decisions = [statement["payload"] for statement in receipt["decisions"]]
    asked, ended = parse_time(request["at"]), parse_time(receipt["outcome"]["payload"]["at"])
    is_postdated = timestamp is not None and ended - parse_time(timestamp["time"]) > _MAX_CLOCK_SKEW
    states = _signer_states(receipt)
    applies = {
        "asker-time": is_postdated or _registered(receipt["request"]) - asked > _MAX_CLOCK_SKEW,
        "file-name": any(is_false_name(file["name"]) for file in request["files"]),
        "files": bool(request["files"]),
        "inactive-signer": bool(states - {"active", None}),
        "late-signer": any(_registered(decision) - ended > _MAX_CLOCK_SKEW for decision in receipt["decisions"]),
        "names": _are_confusing([payload["by"] for payload in (request, *decisions)]),
        "unchecked-signer": None in states,
        "undated": timestamp is None,
    }
    shown = [tidy_prose(request["text"]), *(request[name] for name in ("by", "to", "input", "editable", "files"))]
    disguises = disguises_in(shown + [decision["edit"] for decision in decisions])
    return tuple(sorted({*disguises, *(name for name in applies if applies[name])}))


def with_compared_files(approval: Approval) -> Approval:
    """Returns the approval for a reader who has exactly the request's files."""
    return replace(approval, warnings=tuple(name for name in approval.warnings if name != "files"))


def _signer_states(receipt: JsonObject) -> set[str | None]:
    """Returns the states that the timestamp gives the signers, with `None` for a signer that it leaves out."""
    timestamp = receipt["timestamp"]
    if timestamp is None or ("states" not in timestamp and timestamp["time"] < _STATES_SINCE):
        return set()
    states = timestamp.get("states", {})
    cards = (parse_claims(statement["card"]["payload"]) for statement in (receipt["request"], *receipt["decisions"]))
    return {states.get(card["agentId"], {}).get("state") for card in cards}


def _registered(statement: JsonObject) -> datetime:
    return parse_time(parse_claims(statement["card"]["payload"])["issuedAt"])


def _are_confusing(signers: list[str]) -> bool:
    names = (party.partition(":")[2].lower().translate(str.maketrans("1i0", "llo", "-")) for party in signers)
    shapes = {name.replace("rn", "m").replace("vv", "w") for name in names}
    return len(shapes) < len(signers) or any(re.search("[^!-~]|^agent:u-", party) for party in signers)
