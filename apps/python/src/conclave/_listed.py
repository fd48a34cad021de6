"""What the Worker says of an approval beside its receipt, and how that is parsed. Nobody has signed any of it."""

from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any, Literal, TypeAlias, cast, get_args

from ._exchange import unexpected_response
from ._receipt.approval import Approval, Decision
from ._receipt.form import Outcome

Status: TypeAlias = Literal["open", "lost"] | Outcome
_State: TypeAlias = Literal["no-device", "waiting", "not-sent", "sent", "stored", "decided", "unknown"]
_Reason: TypeAlias = Literal[
    "pending", "away", "unaccepted", "suspended", "blocked", "unreadable", "budget", "refused", "network"
]

_STATUSES = ("open", "lost", *get_args(Outcome))


@dataclass(frozen=True)
class AddresseeState:
    """How far a request has come for one addressee. No state says that a person has read it.

    Attributes:
        address: Such as `user:dana@example.org`.
        state: `stored` means that a device has the request, and `not-sent` that it ended before any device got it.
            It is `unknown` after a restore.
        reason: Why it is `waiting`, and otherwise `None`. See `apps/approvals/docs/find-a-request.md`.
            A later Worker may add some.
    """

    address: str
    state: _State
    reason: _Reason | None = None


@dataclass(frozen=True)
class ListedApproval:
    """An approval as it stands. It is the server's word, and nobody has signed it: never act on it.

    Attributes:
        status: `lost` means that a former agent has asked, and left no receipt. The same request asks again.
        input: The data as it was asked, without any edit.
        addressees: One for each of `to`, in the same order.
        decisions: While it is open, those so far, which may turn out not to count. Then those that counted.
    """

    key: str
    status: Status
    to: tuple[str, ...]
    need: int
    text: str
    input: Any
    asked_at: datetime
    expires_at: datetime
    addressees: tuple[AddresseeState, ...]
    decisions: tuple[Decision, ...]


@dataclass(frozen=True)
class FoundApproval(ListedApproval):
    """A `ListedApproval` with its `result`, which comes from the checked receipt. An open or lost one has `None`."""

    result: Approval | None


def read_listed(row: object) -> ListedApproval:
    """Raises a `ConclaveError` if the row has another form."""
    match row:
        case {
            "key": str(key),
            "status": str(status),
            "to": list(to),
            "need": int(need),
            "text": str(text),
            "input": value,
            "askedAt": int(asked_at),
            "expiresAt": int(expires_at),
            "addressees": list(addressees),
            "decisions": list(decisions),
        } if status in _STATUSES and all(isinstance(party, str) for party in to):
            return ListedApproval(
                key=key,
                status=cast(Status, status),
                to=tuple(to),
                need=need,
                text=text,
                input=value,
                asked_at=_time(asked_at),
                expires_at=_time(expires_at),
                addressees=tuple(map(_read_addressee, addressees)),
                decisions=tuple(map(_read_decision, decisions)),
            )
    raise unexpected_response()


def _read_addressee(value: object) -> AddresseeState:
    match value:
        case {"address": str(address), "state": "waiting", "reason": str(reason)}:
            return AddresseeState(address, "waiting", cast(_Reason, reason))
        case {"address": str(address), "state": str(state)}:
            return AddresseeState(address, cast(_State, state))
    raise unexpected_response()


def _read_decision(value: object) -> Decision:
    match value:
        case {
            "by": str(by),
            "verdict": "approve" | "reject" as verdict,
            "edit": dict() | None as edit,
            "note": str() | None as note,
            "at": int(at),
        }:
            return Decision(by, verdict, edit, note, _time(at))
    raise unexpected_response()


def _time(milliseconds: int) -> datetime:
    try:
        return datetime.fromtimestamp(milliseconds / 1000, timezone.utc)
    except (OverflowError, OSError, ValueError):
        raise unexpected_response() from None
