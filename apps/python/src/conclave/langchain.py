"""A LangChain middleware that asks before a tool runs. It needs the extra `conclave-client[langchain]`."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, TypeAlias

from langchain.agents.middleware import AgentMiddleware, AgentState, ToolCallRequest
from langchain.tools import ToolRuntime
from langchain_core.messages import ToolMessage
from langgraph.constants import CONFIG_KEY_CHECKPOINTER
from langgraph.types import Command, interrupt
from typing_extensions import override

from ._client import Conclave
from ._errors import ConclaveError
from ._receipt.approval import Approval
from ._tools import RECEIPT_FIELD, Approver, Editable, GuardedTools, edit_notice_of, refusal_of

__all__ = ["ApprovalMiddleware"]

_Result: TypeAlias = ToolMessage | Command[Any]


class ApprovalMiddleware(AgentMiddleware[AgentState[Any], Any]):
    """Stops a run of `create_agent` while a person decides. Any process can resume it, days later.

    The agent needs a checkpointer. The callback's `state` is the thread's id: resume that thread with
    `agent.invoke(None, config)`. A resume only asks the server again, so no value that it passes can approve.
    Never give a subagent that asks `checkpointer=False`: each resume would start it again, and make a new request.

    The key is the id of LangGraph's task. LangGraph runs a task again after a crash, or if two processes resume it at
    once. So give your payment service that key: a tool reads it from `runtime.execution_info.task_id`.

    The tool gets the arguments in the receipt, with the approver's edit. Its `ToolMessage` tells the model of an edit,
    and has the receipt in `response_metadata["conclave_receipt"]`, which the model does not read. List this middleware
    last, so that no other can change an approved call. A `ConclaveError` ends the run before the tool runs, and you can
    resume it.

    Args:
        conclave: The client, also for an async agent.
        tools: The name of each tool that needs an approval, with the question to ask. The input is its arguments.
            Every other tool runs without an approval, but only while the agent has all the tools that you name.
        approver: Whom to ask, or a function of the `ToolRuntime` that returns it. It must be the same after a resume.
        editable: For a tool's name, the arguments that the approver may change, each with a JSON Schema.
    """

    def __init__(
        self,
        conclave: Conclave,
        *,
        tools: Mapping[str, str],
        approver: Approver[ToolRuntime[Any, Any]],
        editable: Editable | None = None,
    ) -> None:
        super().__init__()
        self._guarded = GuardedTools(conclave, tools, approver, editable)

    @override
    def wrap_tool_call(self, request: ToolCallRequest, handler: Callable[[ToolCallRequest], _Result]) -> _Result:
        if request.tool_call["name"] not in self._guarded:
            self._guarded.require_known(tool.name for tool in request.runtime.tools)
            return handler(request)
        approval = self._decide(request)
        result = _refusal(request, approval) or handler(_as_approved(request, approval))
        return _annotated(result, request, approval)

    @override
    async def awrap_tool_call(
        self, request: ToolCallRequest, handler: Callable[[ToolCallRequest], Awaitable[_Result]]
    ) -> _Result:
        if request.tool_call["name"] not in self._guarded:
            self._guarded.require_known(tool.name for tool in request.runtime.tools)
            return await handler(request)
        approval = await asyncio.to_thread(self._decide, request)
        result = _refusal(request, approval) or await handler(_as_approved(request, approval))
        return _annotated(result, request, approval)

    def _decide(self, request: ToolCallRequest) -> Approval:
        call, run = request.tool_call, request.runtime.execution_info
        checkpointer = request.runtime.config.get("configurable", {}).get(CONFIG_KEY_CHECKPOINTER)
        if checkpointer is None or run is None or run.thread_id is None:
            raise ConclaveError("invalid-options", "An agent that asks needs a checkpointer and a `thread_id`.")
        # Each call is a task of its own, whose id survives a resume. The model's id of the call can repeat.
        key = run.task_id
        approval = self._guarded.submit(call["name"], call["args"], request.runtime, key=key, state=str(run.thread_id))
        while approval is None:
            # It returns once for each earlier resume that passed a value, and then stops the run.
            interrupt({"conclave_key": key, "tool": call["name"]})
        return approval


def _refusal(request: ToolCallRequest, approval: Approval) -> ToolMessage | None:
    call, text = request.tool_call, refusal_of(approval)
    return None if text is None else ToolMessage(text, name=call["name"], tool_call_id=call["id"], status="error")


def _as_approved(request: ToolCallRequest, approval: Approval) -> ToolCallRequest:
    return request.override(tool_call={**request.tool_call, "args": approval.input})


def _annotated(result: _Result, request: ToolCallRequest, approval: Approval) -> _Result:
    update = result.update if isinstance(result, Command) else {"messages": [result]}
    for message in update.get("messages", ()) if isinstance(update, dict) else ():
        if isinstance(message, ToolMessage) and message.tool_call_id == request.tool_call["id"]:
            message.response_metadata[RECEIPT_FIELD] = approval.receipt.decode()
            if (notice := edit_notice_of(approval)) is not None:
                _append(message, notice)
    return result


def _append(message: ToolMessage, text: str) -> None:
    if isinstance(message.content, str):
        message.content += f"\n\n{text}"
    else:
        message.content = [*message.content, {"type": "text", "text": text}]
