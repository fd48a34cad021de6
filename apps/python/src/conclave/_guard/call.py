"""One call of a guarded tool: what is asked, whether the tool may run, and what the model is told."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime, timedelta, timezone
from typing import TYPE_CHECKING, Any, TypeAlias

from .._client import Conclave
from .._encoding import canonical, digest
from .._errors import ConclaveError, LostRequestError
from .._log import Log, error_fields
from .._receipt.approval import Approval
from .._receipt.expected import as_list, encode_content

if TYPE_CHECKING:
    # It needs Pydantic, which only the frameworks install.
    from .arguments import Arguments

RECEIPT_FIELD = "conclave_receipt"

_APPROVING = ("approved", "edited")
_CURRENT: ContextVar[Approval | None] = ContextVar("conclave_approval", default=None)


@dataclass(frozen=True)
class Ask:
    """The request for one call of a tool. Its input is always the tool's validated arguments.

    Attributes:
        to: An addressee such as `user:dana@example.org`, or up to 32 of them.
        text: What the person is asked. Name the action here: the request does not have the tool's name.
        need: How many addressees must approve, from 1 to 6.
        editable: The arguments that the approver may change, each with a JSON Schema. `need` must be 1.
        expires_in: How long the request stays open.
        caused_by: The user whose limits the request counts against, such as the one who chats with the model.
    """

    to: str | Sequence[str]
    text: str
    _: KW_ONLY
    need: int = 1
    editable: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    expires_in: timedelta = timedelta(days=7)
    caused_by: str | None = None


Policy: TypeAlias = Callable[..., Ask | None]


def current_approval() -> Approval | None:
    """Inside a guarded tool, returns this call's approval, or `None` if the policy asked for none.

    A framework can run a tool again after a crash, so give the approval's `key` to your payment service.
    """
    return _CURRENT.get()


class RefusedError(Exception):
    """The tool must not run. The message is for the model."""

    def __init__(self, reason: str) -> None:
        super().__init__(f"The tool did not run. {reason}")


@dataclass(frozen=True)
class Permit:
    """The tool may run with these validated arguments. `approval` is `None` if the policy asked for none."""

    arguments: Any
    approval: Approval | None = None

    @contextmanager
    def as_current(self) -> Iterator[None]:
        """Sets what `current_approval` returns."""
        token = _CURRENT.set(self.approval)
        try:
            yield
        finally:
            _CURRENT.reset(token)

    def edit_notice(self) -> str | None:
        """Returns what to tell the model of an edit. Otherwise it would report its own values, or call again."""
        if self.approval is None or self.approval.outcome != "edited":
            return None
        edit = canonical(self.approval.decisions[0].edit).decode()
        return f"The approver changed the call, so the tool ran with {edit}. Do not repeat it."


class GuardedCall:
    """Decides about one call. Each method raises `RefusedError` if the tool must not run.

    The adapter calls `prepare` once, and stores the request with the run. Each resume passes that request back.
    """

    def __init__(self, conclave: Conclave, tool: str, key: str, arguments: Arguments) -> None:
        self._conclave = conclave
        self._tool = tool
        self._key = key
        self._arguments = arguments

    def prepare(self, ask: Ask) -> str:
        """Returns the request as JSON."""
        if not isinstance(ask, Ask):
            raise TypeError(f"The policy of `{self._tool}` must return an `Ask` or `None`, and cannot be async.")
        try:
            value = self._arguments.to_input()
        except ValueError as error:
            Log(self._key).warning("tool call cannot be asked", tool=self._tool)
            raise RefusedError(f"Nobody can be asked to approve it: {error}") from None
        encode_content(editable := dict(ask.editable))
        options = {"input": value, "need": ask.need, "editable": editable, "caused_by": ask.caused_by}
        return json.dumps([as_list(ask.to), ask.text, options, ask.expires_in.total_seconds()])

    def submit(self, request: str, state: str | None) -> Approval | None:
        """Makes or resumes the request. Returns `None` while it is open."""
        to, text, options, seconds = json.loads(request)
        options |= {"state": state, "expires_at": datetime.now(timezone.utc) + timedelta(seconds=seconds)}
        try:
            return self._logged(self._conclave.submit_approval(to, key=self._key, text=text, **options))
        except ConclaveError as error:
            if error.code not in ("too-large", "content-invalid"):
                raise
            Log(self._key).warning("tool call cannot be asked", tool=self._tool, code=error.code)
            raise RefusedError(f"Nobody can be asked to approve it: {error}") from None

    def find(self, request: str) -> Approval | None:
        """Resumes the request, but never makes it. So a forged copy cannot ask the forger's friend."""
        to, text, options, _ = json.loads(request)
        try:
            return self._logged(self._conclave._run(self._conclave._calls.resume(to, self._key, text, options)))
        except LostRequestError:
            # No later resume could do better, so the run must go on.
            Log(self._key).warning("request of a tool call is lost", tool=self._tool)
            raise RefusedError("Its request for approval is lost. Call the tool again to ask again.") from None

    def permit(self, approval: Approval) -> Permit:
        """Returns the arguments that were approved."""
        if approval.outcome not in _APPROVING:
            note = approval.decisions[0].note if approval.decisions else approval.note
            raise RefusedError(f"Its request for approval is {approval.outcome}." + (f" Note: {note}" if note else ""))
        try:
            return Permit(self._arguments.restore(approval.input), approval)
        except ValueError as error:
            Log(self._key).warning("approved tool call did not run", reason="validation")
            raise RefusedError(f"It does not accept the approved values: {error}") from None

    def _logged(self, approval: Approval | None) -> Approval | None:
        if approval is None:
            Log(self._key).debug("tool call paused", tool=self._tool)
        else:
            Log(self._key).debug("tool call resumed", tool=self._tool, outcome=approval.outcome)
        return approval


class Gate:
    """Keeps a withdrawal from overtaking its request. A cancelled call's thread goes on after its run has ended."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._is_closed = False

    def send(self, submit: Callable[[], Approval | None]) -> Approval | None:
        """Submits a request. If the gate is closed, it sends nothing and returns `None`."""
        with self._lock:
            return None if self._is_closed else submit()

    def close(self) -> None:
        """Waits for the request that is on its way, and lets no more pass."""
        with self._lock:
            self._is_closed = True


def key_of(*identity: str | int | None) -> str:
    """Returns the key of the call that these values identify."""
    return f"tool/{digest(identity)[:16].hex()}"


def require_sync(conclave: Conclave) -> Conclave:
    """Raises `TypeError` for an `AsyncConclave`."""
    if not isinstance(conclave, Conclave):
        raise TypeError("Pass a `Conclave`, also for an async agent. The guard calls it in a thread.")
    return conclave


def withdraw_abandoned(conclave: Conclave, key: str) -> bool:
    """Withdraws the request of a call that will never run. Returns `False` if a later attempt may succeed."""
    try:
        approval = conclave.withdraw_approval(key, note="The agent has continued without this action.")
    except ConclaveError as error:
        if error.code != "not-found":
            Log(key).warning("abandoned tool call not withdrawn", **error_fields(error))
        # Even a refused secret is mended one day, and the request is still open then.
        return error.code == "not-found"
    if approval.outcome in _APPROVING:
        Log(key).warning("approved tool call did not run", reason="abandoned")
    elif approval.outcome == "withdrawn":
        Log(key).warning("abandoned tool call withdrawn")
    return True
