"""What the adapters share: how a model's call of a tool becomes a request, and what the model hears of the answer."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Generic, TypeAlias, TypeVar

from ._client import Conclave
from ._encoding import canonical
from ._errors import ConclaveError
from ._log import Log
from ._receipt.approval import Approval

_Context = TypeVar("_Context")

Approver: TypeAlias = str | Sequence[str] | Callable[[_Context], str | Sequence[str]]
Editable: TypeAlias = Mapping[str, Mapping[str, Mapping[str, Any]]]

RECEIPT_FIELD = "conclave_receipt"


class GuardedTools(Generic[_Context]):
    """The tools that need an approval. `_Context` is what a framework tells its hooks about the run."""

    def __init__(
        self, conclave: Conclave, texts: Mapping[str, str], approver: Approver[_Context], editable: Editable | None
    ) -> None:
        if not isinstance(conclave, Conclave):
            raise TypeError("Pass a `Conclave`, also for an async agent. The adapter calls it in a thread.")
        self._conclave = conclave
        self._texts = dict(texts)
        self._approver = approver
        self._editable = editable or {}
        if unguarded := self._editable.keys() - self._texts.keys():
            raise ConclaveError("invalid-options", f"`editable` names {', '.join(unguarded)}, but `tools` does not.")

    def __contains__(self, tool: str) -> bool:
        return tool in self._texts

    def require_known(self, names: Iterable[str]) -> None:
        """Call it with the agent's tools before one runs unasked. That one could be the tool whose name is misspelt."""
        if unknown := ", ".join(sorted(self._texts.keys() - set(names))):
            raise ConclaveError("invalid-options", f"`tools` names {unknown}, but the agent has no such tool.")

    def submit(
        self, tool: str, arguments: dict[str, Any], context: _Context, *, key: str, state: str | None
    ) -> Approval | None:
        """Asks for one call, with its arguments as the input. Returns `None` while the request is open."""
        to = self._approver(context) if callable(self._approver) else self._approver
        # A model may leave an optional argument out, and only a key of the input can be editable.
        editable = {name: schema for name, schema in self._editable.get(tool, {}).items() if name in arguments}
        text = self._texts[tool]
        approval = self._conclave.submit_approval(
            to, key=key, text=text, input=arguments, editable=editable, state=state
        )
        if approval is None:
            Log(key).debug("tool call paused", tool=tool)
        else:
            Log(key).debug("tool call resumed", tool=tool, outcome=approval.outcome)
        return approval


def refusal_of(approval: Approval) -> str | None:
    """Returns what to tell the model instead of running the tool, or `None` if the tool may run."""
    if approval.outcome in ("approved", "edited"):
        return None
    note = approval.decisions[0].note if approval.decisions else approval.note
    return f"The tool did not run. Its request for approval is {approval.outcome}." + (f" Note: {note}" if note else "")


def edit_notice_of(approval: Approval) -> str | None:
    """Returns what to tell the model of an edit. Otherwise it would report its own values, or call the tool again."""
    if approval.outcome != "edited":
        return None
    asked = approval.requested_input
    changed = {name: value for name, value in approval.input.items() if canonical(value) != canonical(asked[name])}
    return f"The approver changed the call, so the tool ran with {canonical(changed).decode()}. Do not repeat it."
