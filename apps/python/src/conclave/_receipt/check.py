"""The steps that decide whether a receipt is valid, in the order of `apps/approvals/docs/receipt-format.md`."""

import base64
import hashlib
import re

from .._encoding import canonical, decode_base64url, digest, encode_base64url
from .._errors import ConclaveError, InvalidReceiptError
from .approval import Approval, Decision, SignedFile
from .form import ROTATION_BYTES, JsonObject, parse_claims, parse_receipt, parse_time
from .key import Key
from .schema import allows, can_check
from .warnings import warnings_of

_CARD_TYPE = "application/vnd.sharness.agent-card+jws"
_STATEMENT_TYPE = "application/conclave-approval+jws"


def parse_fingerprint(text: str) -> bytes:
    """Reads the fingerprint of a Registry, in any case and with any spaces.

    Raises:
        ConclaveError: `invalid-options`, unless it has 32 hexadecimal digits.
    """
    digits = text.replace(" ", "")
    if not re.fullmatch("[0-9a-fA-F]{32}", digits):
        raise ConclaveError("invalid-options", "The Registry's key must be its fingerprint: 32 hexadecimal digits.")
    return bytes.fromhex(digits)


def check_receipt(file: bytes | str, fingerprint: bytes) -> Approval:
    """Returns what a valid receipt says. It can be anybody's, and for anything.

    Raises:
        InvalidReceiptError: The receipt is invalid.
    """
    data = file.encode(errors="surrogatepass") if isinstance(file, str) else file
    receipt = parse_receipt(data)
    registry_keys = _check_registry(receipt, fingerprint)
    for statement in (receipt["request"], *receipt["decisions"], receipt["outcome"]):
        _check_signer(statement, registry_keys)
    _check_links(receipt)

    request, outcome = receipt["request"]["payload"], receipt["outcome"]["payload"]
    decisions = [statement["payload"] for statement in receipt["decisions"]]
    for decision in decisions:
        _check_decision(decision, request)
    _require(_follows(outcome, request, decisions), "outcome", "The outcome does not follow from the decisions.")
    _require(outcome["at"] >= request["at"], "outcome", "The outcome is dated before its request.")
    _check_timestamp(receipt, registry_keys)
    return _approval_of(receipt, data)


def _approval_of(receipt: JsonObject, data: bytes) -> Approval:
    request, outcome = receipt["request"]["payload"], receipt["outcome"]["payload"]
    decisions = [statement["payload"] for statement in receipt["decisions"]]
    edit = decisions[0]["edit"] if outcome["outcome"] == "edited" else None
    return Approval(
        outcome=outcome["outcome"],
        key=request["key"],
        asker=request["by"],
        to=tuple(request["to"]),
        need=request["need"],
        text=request["text"],
        input={**request["input"], **edit} if edit else request["input"],
        requested_input=request["input"],
        editable=request["editable"] or {},
        files=tuple(SignedFile(**file) for file in request["files"]),
        decisions=tuple(Decision(d["by"], d["verdict"], d["edit"], d["note"], parse_time(d["at"])) for d in decisions),
        note=outcome["note"],
        asked_at=parse_time(request["at"]),
        expires_at=parse_time(request["expiresAt"]),
        decided_at=parse_time(outcome["at"]),
        dated_at=parse_time(receipt["timestamp"]["time"]) if receipt["timestamp"] else None,
        warnings=warnings_of(receipt),
        receipt=data,
    )


def _require(condition: bool, problem: str, message: str) -> None:
    if not condition:
        raise InvalidReceiptError(problem, message)


def _hash(payload: JsonObject) -> str:
    return encode_base64url(digest(payload))


def _check_registry(receipt: JsonObject, fingerprint: bytes) -> set[Key]:
    """Returns the trusted Registry's first key, and every key that has followed it."""
    first = Key(decode_base64url(receipt["registryKey"]))
    _require(first.fingerprint() == fingerprint, "other-registry", "The receipt is from another Registry.")
    keys = {first}
    rotations = decode_base64url(receipt["rotations"])
    for start in range(0, len(rotations), ROTATION_BYTES):
        rotation = rotations[start : start + ROTATION_BYTES]
        old, new = Key(rotation[:32]), Key(rotation[32:64])
        is_signed = old in keys and old.has_signed(b"conclave/registry/v1/rotate\0" + old.raw + new.raw, rotation[64:])
        _require(is_signed, "rotation", "The Registry has not signed a change of its key.")
        keys.add(new)
    return keys


def _check_signer(statement: JsonObject, registry_keys: set[Key]) -> None:
    card, payload = statement["card"], statement["payload"]
    claims = parse_claims(card["payload"])
    [jws] = card["signatures"]
    is_issued = any(
        key.has_signed_jws(_CARD_TYPE, jws["protected"], card["payload"], jws["signature"]) for key in registry_keys
    )
    _require(is_issued, "card", f"The Registry has not signed the card of the {payload['kind']}.")

    header, signature = statement["jws"].split("..")
    key = Key(decode_base64url(claims["publicKey"]["x"]))
    is_signed = key.has_signed_jws(_STATEMENT_TYPE, header, encode_base64url(canonical(payload)), signature)
    _require(is_signed, "signature", f"The signature of the {payload['kind']} is wrong.")
    _require(_stands_for(claims, payload["by"]), "signer", f"Somebody else has signed the {payload['kind']}.")


def _stands_for(claims: JsonObject, party: str) -> bool:
    agent_id = decode_base64url(claims["agentId"].removeprefix("agt_"))
    is_device = claims["agentName"] == "u-" + base64.b32encode(agent_id).decode().rstrip("=").lower()
    if not is_device:
        return party == f"agent:{claims['agentName']}"
    user = hashlib.sha256(b"org.social-harness/edge/v2/user\0" + party.removeprefix("user:").encode()).digest()
    return party.startswith("user:") and claims["principalId"] == "prn_" + encode_base64url(user[:16])


def _check_links(receipt: JsonObject) -> None:
    request, outcome = receipt["request"], receipt["outcome"]
    hashes = [_hash(decision["payload"]) for decision in receipt["decisions"]]
    is_for_request = outcome["payload"]["request"] == _hash(request["payload"])
    _require(is_for_request, "other-request", "The outcome is for another request.")
    _require(outcome["card"] == request["card"], "other-asker", "The outcome is not the asker's.")
    _require(outcome["payload"]["decisions"] == hashes, "other-decisions", "The outcome names other decisions.")


def _check_decision(decision: JsonObject, request: JsonObject) -> None:
    _require(decision["request"] == _hash(request), "other-request", "A decision is for another request.")
    _require(decision["by"] in request["to"], "addressee", "Somebody who was not asked has decided.")
    is_in_time = decision["verdict"] == "reject" or decision["at"] <= request["expiresAt"]
    _require(is_in_time, "late", "An approval was made after the deadline.")
    _require(can_check(request["editable"], decision["edit"]), "edit", "An edit has too many values for its schemas.")
    for key, value in (decision["edit"] or {}).items():
        _require(key in (request["editable"] or ()), "edit", "A decision changes what is not editable.")
        _require(canonical(value) != canonical(request["input"][key]), "edit", "An edit has the old value.")
        _require(allows(request["editable"][key], value), "edit", "An edit does not fit its schema.")


def _follows(outcome: JsonObject, request: JsonObject, decisions: list[JsonObject]) -> bool:
    name = outcome["outcome"]
    is_late = outcome["at"] > request["expiresAt"]
    wanted = {
        "approved": ["approve"] * request["need"],
        "edited": ["edit"],
        "rejected": ["reject"],
        "withdrawn": [],
        "expired": [],
    }[name]
    found = ["edit" if decision["edit"] else decision["verdict"] for decision in decisions]
    deciders = {decision["by"] for decision in decisions}
    return is_late == (name == "expired") and found == wanted and len(deciders) == len(decisions)


def _check_timestamp(receipt: JsonObject, registry_keys: set[Key]) -> None:
    if (timestamp := receipt["timestamp"]) is None:
        return
    rest = {name: value for name, value in receipt.items() if name != "timestamp"}
    states = canonical(timestamp["states"]) if "states" in timestamp else b""
    message = b"conclave/registry/v1/timestamp\0" + digest(rest) + timestamp["time"].encode() + states
    is_dated = any(key.has_signed_text(message, timestamp["signature"]) for key in registry_keys)
    _require(is_dated, "timestamp", "The Registry has not signed the timestamp.")
