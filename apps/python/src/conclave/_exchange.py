"""One HTTP exchange with the Worker: retries it with exponential backoff and jitter, and parses its errors.

The design is sans-I/O: a call is a generator that yields a `Send` or a `Sleep`, and `_client.py` performs each with or
without `await`. So the two clients share every rule.
"""

import random
import time
from collections.abc import Generator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TypeAlias, TypeVar

from ._encoding import parse_json
from ._errors import ConclaveError
from ._log import Log, error_fields

_T = TypeVar("_T")

# Together they bridge about a minute, which is enough for a deploy or a restart.
_BACKOFF_SECONDS = (0.5, 1, 2, 4, 8, 15, 15, 15)
_RESPONSE_TIMEOUT_SECONDS = 30
# Enough to upload 9 MiB of files at 300 kbit/s.
_MAX_ATTEMPT_SECONDS = 300
# Far more than a page of the list, or an approval with its receipt.
_MAX_RESPONSE_BYTES = 8 * 2**20


@dataclass(frozen=True)
class Send:
    """An HTTP request. `path` follows the route's address. `parts` make a multipart body, and `json` a plain one."""

    method: str
    path: str = ""
    query: Mapping[str, str | int] = field(default_factory=dict)
    json: bytes | None = None
    parts: Sequence[tuple[str, bytes]] = ()
    wait_seconds: int = 0
    limit_seconds: float = _MAX_ATTEMPT_SECONDS
    """How long one attempt may take, from the DNS lookup to the last byte."""

    @property
    def silence_seconds(self) -> int:
        """How long the connection may be silent."""
        return self.wait_seconds + _RESPONSE_TIMEOUT_SECONDS


@dataclass(frozen=True)
class Sleep:
    """A time in which nothing is sent."""

    seconds: float


class Response:
    """The status of a response, and as much of its body as has arrived."""

    def __init__(self, status: int) -> None:
        self.status = status
        self._body = bytearray()

    def add(self, chunk: bytes) -> None:
        """Adds to the body. Raises a `ConclaveError` once it is larger than any true response."""
        self._body += chunk
        if len(self._body) > _MAX_RESPONSE_BYTES:
            raise unexpected_response(self.status)

    def read(self) -> object:
        """Returns the JSON of a success. Raises the `ConclaveError` of any other response."""
        value = parse_json(bytes(self._body))
        if self.status == 200:
            return value
        match value:
            case {"code": str(code), "message": str(message), "retryable": bool(retryable)}:
                raise ConclaveError(code, message, retryable)
        if self.status >= 500 or self.status in (408, 429):
            raise ConclaveError("unavailable", f"The server answered with the status {self.status}.", retryable=True)
        raise unexpected_response(self.status)


Call: TypeAlias = Generator[Send | Sleep, Response | ConclaveError | None, _T]
"""For a `Send` it gets the response, or the error of the connection. For a `Sleep` it gets `None`."""


class Deadline:
    """The time at which a caller stops waiting. `None` is never."""

    def __init__(self, seconds: float | None = None) -> None:
        self._at = time.monotonic() + (float("inf") if seconds is None else seconds)

    def seconds_left(self) -> float:
        """It is negative after the deadline."""
        return self._at - time.monotonic()

    def cap(self, seconds: float) -> float:
        """Shortens a wait so that it ends by the deadline."""
        return max(0, min(seconds, self.seconds_left()))


def exchange(send: Send, deadline: Deadline, log: Log) -> Call[object]:
    """Sends a request until it is answered, and returns the JSON. Every call of the route is safe to repeat."""
    delays, attempt = iter(_BACKOFF_SECONDS), 0
    while True:
        attempt += 1
        log.debug("HTTP request", method=send.method, path=f"/approvals{send.path}", attempt=attempt)
        response = yield replace(send, limit_seconds=deadline.cap(send.limit_seconds))
        assert response is not None
        try:
            if isinstance(response, ConclaveError):
                raise response
            log.debug("HTTP response", status=response.status)
            return response.read()
        except ConclaveError as error:
            delay = next(delays, None)
            if not error.retryable or delay is None or delay > deadline.seconds_left():
                raise
            # Jitter, so that callers that lost the Worker together do not all return together.
            delay *= random.uniform(0.75, 1)
            status = response.status if isinstance(response, Response) else None
            log.warning("retrying a call to Conclave", status=status, **error_fields(error), delay=f"{delay:.1f}s")
        yield Sleep(delay)


def unexpected_response(status: int = 200) -> ConclaveError:
    """Makes the error for a response that `routeApprovals` never gives."""
    message = f"The response (status {status}) is not from `routeApprovals`. Check `url`: it usually ends in /conclave."
    return ConclaveError("unknown", message)
