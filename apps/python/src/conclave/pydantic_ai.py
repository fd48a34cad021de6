"""A Pydantic AI capability that asks before a tool runs. It needs the extra `conclave-client[pydantic-ai]`."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from pydantic_ai import (
    ApprovalRequired,
    DeferredToolRequests,
    DeferredToolResults,
    ModelResponse,
    RunContext,
    ToolApproved,
    ToolCallPart,
    ToolDefinition,
    ToolDenied,
    ToolReturn,
)
from pydantic_ai.capabilities import AbstractCapability, ValidatedToolArgs, WrapToolExecuteHandler
from pydantic_core import to_jsonable_python
from typing_extensions import override

from ._client import Conclave
from ._errors import ConclaveError
from ._receipt.approval import Approval
from ._receipt.expected import encode_content
from ._tools import RECEIPT_FIELD, Approver, Editable, GuardedTools, edit_notice_of, refusal_of

__all__ = ["ApprovalCapability"]


class ApprovalCapability(AbstractCapability[Any]):
    """Ends a run with `DeferredToolRequests` while a person decides. Any process can resume it, days later.

    The agent's `output_type` must include `DeferredToolRequests`. Store that output and the run's messages under its
    `conversation_id`, which is the callback's `state`. Resume with those messages, and with
    `deferred_tool_results=capability.ask_again(output)`. A resume that says "approved" only asks the server again.

    The key names the run that made the call, and the call's position. The tool runs each time that you resume the same
    messages, so give your payment service that key: a tool reads it from `ctx.tool_call_metadata["approval"].key`.

    The approver sees the validated arguments, and the tool gets them with the edit, of which the model is told. Its
    `ToolReturnPart` has `answered_by`, and has the receipt in `metadata["conclave_receipt"]`, which the model does not
    read. A `ConclaveError` ends the run before the tool runs.

    Args:
        conclave: The client. It is called in a thread.
        tools: The name of each tool that needs an approval, with the question to ask. The input is its arguments.
            Every other tool runs without an approval, but only while the agent has all the tools that you name.
        approver: Whom to ask, or a function of the `RunContext` that returns it. It must be the same after a resume.
        editable: For a tool's name, the arguments that the approver may change, each with a JSON Schema.
    """

    def __init__(
        self,
        conclave: Conclave,
        *,
        tools: Mapping[str, str],
        approver: Approver[RunContext[Any]],
        editable: Editable | None = None,
    ) -> None:
        super().__init__()
        self._guarded = GuardedTools(conclave, tools, approver, editable)

    def ask_again(self, requests: DeferredToolRequests) -> DeferredToolResults:
        """Returns the results that resume a stopped run. They approve nothing, and leave other tools' calls to you."""
        calls = (call for call in requests.approvals if call.tool_name in self._guarded)
        return requests.build_results(approvals={call.tool_call_id: True for call in calls})

    @override
    async def wrap_tool_execute(
        self,
        ctx: RunContext[Any],
        *,
        call: ToolCallPart,
        tool_def: ToolDefinition,
        args: ValidatedToolArgs,
        handler: WrapToolExecuteHandler,
    ) -> Any:
        if call.tool_name not in self._guarded:
            self._guarded.require_known(ctx.tools)
            return await handler(args)
        # Only `handle_deferred_tool_calls` passes an `Approval`. No JSON from a browser or a store can be one.
        match ctx.tool_call_metadata:
            case {"approval": Approval() as approval} if refusal_of(approval) is None:
                _require_signed(args, approval)
                return _annotated(await handler(args), approval)
        raise ApprovalRequired

    @override
    async def handle_deferred_tool_calls(
        self, ctx: RunContext[Any], *, requests: DeferredToolRequests
    ) -> DeferredToolResults | None:
        results = DeferredToolResults()
        for call in requests.approvals:
            if call.tool_name not in self._guarded:
                continue
            call_id, key = call.tool_call_id, _key_of(ctx, call)
            arguments = requests.validated_args[call_id]
            approval = await asyncio.to_thread(
                self._guarded.submit, call.tool_name, arguments, ctx, key=key, state=ctx.conversation_id
            )
            if approval is not None:
                results.approvals[call_id] = _verdict(approval)
                results.metadata[call_id] = {"approval": approval}
                results.answered_by[call_id] = approval.decisions[0].by if approval.decisions else approval.asker
        return results if results.approvals else None


def _key_of(ctx: RunContext[Any], call: ToolCallPart) -> str:
    """Names a call by the model's response that made it. The model's id of the call can repeat in every response."""
    response = next(message for message in reversed(ctx.messages) if isinstance(message, ModelResponse))
    ids = [other.tool_call_id for other in response.tool_calls]
    if response.run_id is None or call.tool_call_id not in ids:
        raise ConclaveError("invalid-options", "The messages lack this call or its `run_id`. Store them unchanged.")
    # An app can choose the id of a run, and could use one twice.
    return f"{response.run_id}/{response.timestamp:%Y%m%dT%H%M%S.%f}/{ids.index(call.tool_call_id)}"


def _verdict(approval: Approval) -> ToolApproved | ToolDenied:
    if (refusal := refusal_of(approval)) is not None:
        return ToolDenied(refusal)
    return ToolApproved(override_args=approval.input if approval.outcome == "edited" else None)


def _require_signed(args: ValidatedToolArgs, approval: Approval) -> None:
    """The framework validates the arguments again after the approval, and a validator can change them."""
    as_shown = to_jsonable_python(args, serialize_unknown=True, bytes_mode="base64")
    if encode_content(as_shown) != encode_content(approval.input):
        raise ConclaveError("unexpected-receipt", "The tool's validation has changed the approved arguments.")


def _annotated(result: Any, approval: Approval) -> ToolReturn[Any]:
    returned = result if isinstance(result, ToolReturn) else ToolReturn(result)
    if (notice := edit_notice_of(approval)) is not None:
        own = [returned.content] if isinstance(returned.content, str) else returned.content or []
        returned = replace(returned, content=[*own, notice])
    if not isinstance(returned.metadata, dict | None):
        return returned
    return replace(returned, metadata={**(returned.metadata or {}), RECEIPT_FIELD: approval.receipt.decode()})
