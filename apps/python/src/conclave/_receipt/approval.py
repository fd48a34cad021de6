"""What a valid receipt says."""

import hashlib
import mimetypes
import os
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any, Literal, NoReturn

from .form import Outcome


@dataclass(frozen=True)
class Decision:
    """What one addressee has decided.

    Attributes:
        by: The addressee who signed it, such as `user:dana@example.org`.
        edit: New values for keys of the input, or `None`.
        at: When it was made, by the signer's own clock.
    """

    by: str
    verdict: Literal["approve", "reject"]
    edit: dict[str, Any] | None
    note: str | None
    at: datetime


@dataclass(frozen=True)
class SignedFile:
    """A file as a request names it. The receipt does not contain its bytes.

    Attributes:
        name: The asker's word. Never use it as a path.
        type: A media type, such as `application/pdf`.
        size: In bytes.
        sha256: 64 hexadecimal digits in lower case.
    """

    name: str
    type: str
    size: int
    sha256: str


@dataclass(frozen=True)
class File:
    """A file for the approver to read. `type` is a media type in lower case, without parameters."""

    name: str
    data: bytes = field(repr=False)
    type: str = "application/octet-stream"

    @classmethod
    def read(cls, path: str | os.PathLike[str]) -> "File":
        """Reads a file from disk, and guesses its type from its name. Raises `OSError` if it cannot be read."""
        name = Path(path).name
        # Python's own table, and not the machine's: a request that resumes elsewhere must name the same type.
        guessed = mimetypes.MimeTypes().types_map[True].get(Path(name).suffix.lower())
        return cls(name, Path(path).read_bytes(), (guessed or cls.type).lower())

    def signed(self) -> SignedFile:
        """Returns how a request names this file."""
        return SignedFile(self.name, self.type, len(self.data), hashlib.sha256(self.data).hexdigest())


@dataclass(frozen=True)
class Approval:
    """A request that has ended, in any way. Every field comes from its checked receipt.

    It has no truth value, so that `if conclave.request_approval(...)` cannot pay after a rejection. Look at `outcome`.

    Attributes:
        outcome: Only `approved` and `edited` are approvals.
        input: The data to act on. After an edit it has the new values, which fit their schemas.
        requested_input: The data as the asker sent it.
        editable: A JSON Schema for each key of the input that the approver could change.
        note: The asker's reason for a withdrawal.
        decided_at: When the request ended, by the asker's clock.
        dated_at: The Registry's word that the receipt existed by then, or `None`.
        warnings: The sorted names of the reasons to take care, such as `hidden-text`.
            See `apps/approvals/docs/receipt-format.md`.
        receipt: The file to keep as evidence.
    """

    outcome: Outcome
    key: str
    asker: str
    to: tuple[str, ...]
    need: int
    text: str
    input: Any
    requested_input: Any
    editable: dict[str, Any]
    files: tuple[SignedFile, ...]
    decisions: tuple[Decision, ...]
    note: str | None
    asked_at: datetime
    expires_at: datetime
    decided_at: datetime
    dated_at: datetime | None
    warnings: tuple[str, ...]
    receipt: bytes = field(repr=False)

    def __bool__(self) -> NoReturn:
        raise TypeError('An Approval may be a rejection. Test `.outcome == "approved"`, or `is None` for an open one.')
