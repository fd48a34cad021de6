"""Reads the Worker's callback, which is signed as in Standard Webhooks."""

import base64
import hmac
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Protocol

from ._encoding import parse_json
from ._errors import ConclaveError
from ._log import Log

_MAX_CLOCK_SKEW_SECONDS = 300


class Headers(Protocol):
    """A `dict`, or the headers of any web framework."""

    def items(self) -> Iterable[tuple[str, str]]:
        """Returns each name with its value."""


@dataclass(frozen=True)
class Callback:
    """The Worker's hint that a request has ended. It has no outcome: make the same call again to get that.

    Attributes:
        key: The request's key.
        state: The text that you passed as `state`.
    """

    key: str
    state: str


def read_callback(secret: str, headers: Headers, body: bytes, now_seconds: float) -> Callback:
    """Checks the signature and the age of a callback, before it parses the body."""
    named = {name.lower(): value for name, value in headers.items()}
    message_id, sent_at, signatures = (named.get(f"webhook-{name}", "") for name in ("id", "timestamp", "signature"))
    signed = f"{message_id}.{sent_at}.".encode(errors="replace") + body
    expected = b"v1," + base64.b64encode(hmac.digest(_key_of(secret), signed, "sha256"))
    if not any(hmac.compare_digest(expected, given) for given in signatures.encode(errors="replace").split()):
        raise ConclaveError("unauthenticated", "The callback is not signed with the secret.")
    if not re.fullmatch("[0-9]{1,12}", sent_at) or abs(int(sent_at) - now_seconds) > _MAX_CLOCK_SKEW_SECONDS:
        raise ConclaveError("unauthenticated", "The callback's time is more than five minutes from this machine's.")
    match parse_json(body):
        case {"key": str(key), "state": str(state)}:
            # Only a signed callback is logged, so that a stranger cannot flood the log.
            log = Log(key)
            log.bind_id(message_id)
            log.debug("callback verified")
            return Callback(key, state)
    raise ConclaveError("unknown", "The callback is not about an approval.")


def _key_of(secret: str) -> bytes:
    if not re.fullmatch("whsec_([A-Za-z0-9+/]{4})+([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?", secret):
        raise ConclaveError("invalid-options", "`callback_secret` must be `whsec_` and then base64.")
    return base64.b64decode(secret.removeprefix("whsec_"))
