"""The calls of the HTTP API, and what the client believes of their responses: only a receipt for its own request."""

import math
import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, TypedDict, get_args

from ._errors import ConclaveError
from ._exchange import Call, Deadline, Send, Sleep, exchange, unexpected_response
from ._listed import FoundApproval, ListedApproval, Status, read_listed
from ._log import Log, logged_call
from ._receipt.approval import Approval, File
from ._receipt.check import check_receipt
from ._receipt.expected import Expected, as_list, encode_content, require_expected
from ._receipt.form import Outcome

_OUTCOMES: tuple[Outcome, ...] = get_args(Outcome)
_MAX_WAIT_SECONDS = 50
_MIN_POLL_SECONDS = 1


class RequestOptions(TypedDict, total=False):
    """The optional arguments of a request.

    Attributes:
        input: The JSON data that is approved. With the text, it may have about 30 KB.
        need: How many addressees must approve, from 1 to 6. The default is 1. One rejection ends the request.
        editable: The keys of `input` that the approver may change, each with a JSON Schema. `need` must be 1.
        files: Paths or `File`s for the approver to read, of up to 8 MiB each and 9 MiB together.
        expires_at: The deadline, with a time zone. The default is in seven days. Only the first call sets it.
        caused_by: The user whose limits the request counts against, such as the customer who wants a refund.
        state: Asks for a callback when the request ends, which returns this text of up to 1,024 characters.
    """

    input: Any
    need: int
    editable: Mapping[str, Mapping[str, Any]] | None
    files: Sequence[File | str | os.PathLike[str]]
    expires_at: datetime | None
    caused_by: str | None
    state: str | None


class Request:
    """A caller's request: how it is sent, and which receipt ends it."""

    def __init__(self, asker: str, to: str | Sequence[str], key: str, text: str, options: RequestOptions) -> None:
        # A misspelt `need` must not become a request that one person can approve.
        if unknown := options.keys() - RequestOptions.__annotations__.keys():
            raise TypeError(f"A request has no option {', '.join(sorted(unknown))}.")
        files = [file if isinstance(file, File) else File.read(file) for file in options.get("files", ())]
        value, need, editable = options.get("input"), options.get("need", 1), dict(options.get("editable") or {})
        fields = {
            "to": as_list(to),
            "key": key,
            "text": text,
            "input": value,
            "need": need,
            "editable": editable or None,
            "files": [{"name": file.name, "type": file.type} for file in files] or None,
            "expiresAt": _milliseconds("expires_at", options.get("expires_at")),
            "causedBy": options.get("caused_by"),
            "state": options.get("state"),
        }
        json = encode_content(fields)
        parts = [("request", json), *(("file", file.data) for file in files)]
        self.key = key
        self.send = Send("POST", parts=parts) if files else Send("POST", json=json)
        self.expected = Expected(
            asker=asker,
            to=to,
            need=need,
            key=key,
            text=text,
            requested_input=value,
            editable=editable,
            signed_files=[file.signed() for file in files],
            outcome=_OUTCOMES,
        )


class Calls:
    """The calls for one agent, whose receipts come from one Registry."""

    def __init__(self, agent: str, formerly: Sequence[str], fingerprint: bytes) -> None:
        self._asker, *self._formerly = ("agent:" + name.removeprefix("agent:") for name in (agent, *formerly))
        self._fingerprint = fingerprint

    def submit(self, to: str | Sequence[str], key: str, text: str, options: RequestOptions) -> Call[Approval | None]:
        """Makes or resumes a request. Returns `None` while it is open."""
        with logged_call("submit_approval", key) as log:
            request = Request(self._asker, to, key, text, options)
            return self._read_for(request, (yield from exchange(request.send, Deadline(), log)), log)

    def request(
        self, to: str | Sequence[str], key: str, text: str, timeout: float | None, options: RequestOptions
    ) -> Call[Approval]:
        """Makes or resumes a request, and long-polls until it ends."""
        with logged_call("request_approval", key) as log:
            request, deadline = Request(self._asker, to, key, text, options), Deadline(timeout)
            approval = self._read_for(request, (yield from exchange(request.send, deadline, log)), log)
            next_poll = Deadline(0)
            while approval is None:
                # A server that answers a long poll at once must not make this loop spin.
                if (early := next_poll.seconds_left()) > 0:
                    yield Sleep(deadline.cap(early))
                if (left := deadline.seconds_left()) <= 0:
                    raise ConclaveError("deadline-exceeded", "The request is still open. Call again to resume.", True)
                next_poll, wait = Deadline(_MIN_POLL_SECONDS), math.ceil(min(left, _MAX_WAIT_SECONDS))
                find = Send("GET", "/find", {"key": key, "wait": wait}, wait_seconds=wait)
                approval = self._read_for(request, (yield from exchange(find, deadline, log)), log)
            return approval

    def withdraw(self, key: str, note: str | None) -> Call[Approval]:
        """Ends a request."""
        with logged_call("withdraw_approval", key) as log:
            send = Send("POST", "/withdraw", json=encode_content({"key": key, "note": note}))
            approval = self._read_for_key(key, (yield from exchange(send, Deadline(), log)), log)
            if approval is None:
                raise unexpected_response()
            return approval

    def find(self, key: str) -> Call[FoundApproval | None]:
        """Returns the approval that has a key, or `None`. Its status must be that of its receipt."""
        with logged_call("find_approval", key) as log:
            try:
                response = yield from exchange(Send("GET", "/find", {"key": key}), Deadline(), log)
            except ConclaveError as error:
                if error.code != "not-found":
                    raise
                log.debug("approval not found")
                return None
            listed = read_listed(response)
            result = None if listed.status == "lost" else self._read_for_key(key, response, log)
            if result is not None and result.outcome != listed.status:
                raise ConclaveError("unexpected-receipt", f"The receipt has another outcome: {result.outcome}.")
            return FoundApproval(**vars(listed), result=result)

    def _read_for_key(self, key: str, response: object, log: Log) -> Approval | None:
        """Compares only the receipt's asker and key, because the caller gives no more."""
        approval = self._read(response, log)
        if approval is not None:
            asker = self._asker_for(approval)
            require_expected(approval, Expected(asker=asker, to=approval.to, key=key, outcome=_OUTCOMES))
            log.debug("approval ended", outcome=approval.outcome)
        return approval

    def _read_for(self, request: Request, response: object, log: Log) -> Approval | None:
        approval = self._read(response, log)
        if approval is not None:
            approval = require_expected(approval, replace(request.expected, asker=self._asker_for(approval)))
            log.debug("approval ended", outcome=approval.outcome)
        return approval

    def _asker_for(self, approval: Approval) -> str:
        """Returns the asker that a receipt must have. A successor also returns the receipts of its former names."""
        return approval.asker if approval.asker in self._formerly else self._asker

    def _read(self, response: object, log: Log) -> Approval | None:
        if isinstance(response, dict):
            log.bind_id(response.get("id"))
        match response:
            case {"receipt": str(receipt)}:
                approval = check_receipt(receipt, self._fingerprint)
                log.debug("receipt verified")
                return approval
            case {"status": "open"}:
                log.debug("approval open")
                return None
            case {"status": "lost"}:
                raise ConclaveError("not-found", "The request was lost with a former agent. Repeat it to ask again.")
        raise unexpected_response()


class Paginator:
    """A cursor in the list of an agent's approvals."""

    def __init__(self, status: Status | None, to: str | None, since: datetime | None, until: datetime | None) -> None:
        times = {"since": _milliseconds("since", since), "until": _milliseconds("until", until)}
        query = {"status": status, "to": to, **times}
        self._query: dict[str, str | int] = {name: value for name, value in query.items() if value is not None}
        self.has_more = True

    def next(self) -> Call[list[ListedApproval]]:
        """Returns the next page, which may be empty."""
        with logged_call("list_approvals") as log:
            match (yield from exchange(Send("GET", query=self._query), Deadline(), log)):
                case {"approvals": list(rows), "next": None}:
                    self.has_more = False
                case {"approvals": list(rows), "next": str(after)} if after != self._query.get("after"):
                    self._query = self._query | {"after": after}
                case _:
                    raise unexpected_response()
            return [read_listed(row) for row in rows]


def _milliseconds(name: str, time: datetime | None) -> int | None:
    if time is not None and time.utcoffset() is None:
        raise ConclaveError("invalid-options", f"`{name}` needs a time zone, as in `datetime.now(timezone.utc)`.")
    return None if time is None else round(time.timestamp() * 1000)
