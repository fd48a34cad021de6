"""Compares a valid receipt with what its reader expects."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from types import EllipsisType
from typing import Any

from .._encoding import canonical
from .._errors import ConclaveError
from .approval import Approval, File, SignedFile
from .check import check_receipt, parse_fingerprint
from .form import Outcome, sort_parties
from .warnings import with_compared_files


@dataclass(frozen=True, kw_only=True)
class Expected:
    """What a receipt must say. A field that you leave out is not compared, so give all that you know.

    Anybody can ask a friend for an approval, and that receipt is valid too. So `asker` and `to` are required.
    `None` never means "any": it raises `invalid-options`, except as an input.

    Attributes:
        asker: Such as `agent:shop`.
        to: All addressees, in any order.
        input: The data to act on. After an edit it has the new values. `None` expects a request without input.
        requested_input: The data as the asker sent it, before any edit.
        editable: `{}` expects that nothing could be changed.
        files: All files, in any order. Only their contents are compared.
        signed_files: All files, in the request's order, with their names and types.
        outcome: The outcomes to accept. Pass `["approved", "edited"]` to accept an edit.
    """

    asker: str
    to: str | Sequence[str]
    need: int | EllipsisType = ...
    key: str | EllipsisType = ...
    text: str | EllipsisType = ...
    input: Any = ...
    requested_input: Any = ...
    editable: Mapping[str, Any] | EllipsisType = ...
    files: Sequence[File] | EllipsisType = ...
    signed_files: Sequence[SignedFile] | EllipsisType = ...
    outcome: Outcome | Sequence[Outcome] = "approved"

    def __post_init__(self) -> None:
        for name, value in vars(self).items():
            if value is None and name not in ("input", "requested_input"):
                raise ConclaveError("invalid-options", f"The expected `{name}` is None.")


def verify_approval(receipt: bytes | str, *, registry_key: str, expect: Expected) -> Approval:
    """Checks that a receipt is valid, and says what you expect. It needs no network.

    A warning does not make it fail, so read the result's `warnings`.

    Args:
        receipt: The content of the file.
        registry_key: The fingerprint of the Registry that you trust. Never take it from the receipt's sender.
        expect: What the receipt must say. By default its outcome must be `approved`.

    Raises:
        InvalidReceiptError: The receipt is invalid.
        ConclaveError: `unexpected-receipt` if it differs from `expect`, `invalid-options` if `registry_key` is no
            fingerprint, and `content-invalid` if `expect` has a value that is not JSON.
    """
    return require_expected(check_receipt(receipt, parse_fingerprint(registry_key)), expect)


def require_expected(approval: Approval, expect: Expected) -> Approval:
    """Returns the approval, or raises `unexpected-receipt` with the names of the fields that differ."""
    wanted = {"asker": expect.asker, "to": sort_parties(as_list(expect.to))} | _optional_fields(expect)
    found = vars(approval) | {"files": _contents(approval.files), "signed_files": list(map(asdict, approval.files))}
    # In Python `True == 1`, so this compares the canonical forms.
    different = [name for name, value in wanted.items() if encode_content(value) != canonical(found[name])]
    if approval.outcome not in as_list(expect.outcome):
        different.append(f"outcome, which is {approval.outcome}")
    if different:
        raise ConclaveError("unexpected-receipt", f"The receipt has another {', '.join(different)}.")
    return with_compared_files(approval) if wanted.keys() & {"files", "signed_files"} else approval


def _optional_fields(expect: Expected) -> dict[str, Any]:
    fields = {
        "need": expect.need,
        "key": expect.key,
        "text": expect.text,
        "input": expect.input,
        "requested_input": expect.requested_input,
        "editable": ... if expect.editable is ... else dict(expect.editable),
        "files": ... if expect.files is ... else _contents([file.signed() for file in expect.files]),
        "signed_files": ... if expect.signed_files is ... else list(map(asdict, expect.signed_files)),
    }
    return {name: value for name, value in fields.items() if value is not ...}


def _contents(files: Sequence[SignedFile]) -> list[tuple[str, int]]:
    return sorted({(file.sha256, file.size) for file in files})


def as_list(texts: str | Sequence[str]) -> list[str]:
    """Returns one text, or several, as a list."""
    return [texts] if isinstance(texts, str) else list(texts)


def encode_content(value: Any) -> bytes:
    """Returns the canonical JSON of a caller's value. Raises `content-invalid` if it would change when it is signed."""
    try:
        return canonical(value)
    except ValueError as error:
        raise ConclaveError("content-invalid", f"A value cannot be signed as JSON: {error}.") from None
