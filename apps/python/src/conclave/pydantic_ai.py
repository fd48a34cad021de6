"""Guards a tool in Pydantic AI. It needs the extra `conclave-client[pydantic-ai]`."""

import inspect
from collections.abc import Awaitable, Callable, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from anyio import CancelScope, to_thread
from pydantic_ai import (
    AgentRunResult,
    ApprovalRequired,
    DeferredToolRequests,
    FunctionToolset,
    ModelMessage,
    ModelResponse,
    RunContext,
    Tool,
    ToolCallPart,
    ToolFailed,
    ToolReturn,
    ToolReturnPart,
    ToolsetTool,
    WrapperToolset,
)
from pydantic_ai.capabilities import AbstractCapability, WrapRunHandler
from typing_extensions import override

from ._client import Conclave
from ._errors import ConclaveError
from ._guard.arguments import Arguments
from ._guard.call import (
    RECEIPT_FIELD,
    Gate,
    GuardedCall,
    Permit,
    Policy,
    RefusedError,
    key_of,
    require_sync,
    withdraw_abandoned,
)
from ._guard.unknown import refuse_unknown, unknown_to_pydantic

__all__ = ["guard"]


def guard(conclave: Conclave, policy: Policy) -> Callable[[Tool[Any] | Callable[..., Any]], AbstractCapability[Any]]:
    """Returns a decorator for a function or a `Tool`. List its result in the agent's `capabilities`, not its `tools`.

    While a person decides, the run ends with `DeferredToolRequests`, which must be in the agent's `output_type`. Store
    the run's messages under its `conversation_id`, which is the callback's `state`. Any process can resume with
    `agent.run(message_history=messages)`, and no `DeferredToolResults` can approve. A run that ends without the call
    withdraws its request. The tool's `ToolReturnPart` has the receipt in `metadata["conclave_receipt"]`.

    Args:
        conclave: The client. It is called in a thread.
        policy: Gets the `RunContext` if the tool does, and the validated arguments by name. Returns an `Ask`, or `None`
            if this call needs no approval. A resume does not call it again.
    """
    require_sync(conclave)
    return lambda tool: _GuardedTool(conclave, policy, tool if isinstance(tool, Tool) else Tool(tool))


class _GuardedTool(AbstractCapability[Any]):
    """It is a capability, because a plain tool does not learn that its run has ended. Each run has its own copy."""

    def __init__(self, conclave: Conclave, policy: Policy, tool: Tool[Any]) -> None:
        super().__init__()
        self._conclave, self._policy, self._tool = conclave, policy, tool
        self._open_keys: set[str] = set()
        self._gate = Gate()

    @override
    async def for_run(self, ctx: RunContext[Any]) -> "_GuardedTool":
        return _GuardedTool(self._conclave, self._policy, self._tool)

    @override
    def get_toolset(self) -> "_Toolset":
        return _Toolset(FunctionToolset([self._tool]), self._decide)

    @override
    async def wrap_run(self, ctx: RunContext[Any], *, handler: WrapRunHandler) -> AgentRunResult[Any]:
        # If this run fails, the app can still resume the messages that it began with.
        resumable = set(self._paused_in(ctx.messages))
        self._open_keys |= resumable
        try:
            result = await handler()
            deferred = result.output.approvals if isinstance(result.output, DeferredToolRequests) else []
            ids = {call.tool_call_id for call in deferred}
            resumable = {key for key, call_id in self._paused_in(result.all_messages()).items() if call_id in ids}
            return result
        finally:
            for key in self._open_keys - resumable:
                with CancelScope(shield=True):
                    await to_thread.run_sync(self._gate.close)
                    await to_thread.run_sync(withdraw_abandoned, self._conclave, key)

    async def _decide(self, ctx: RunContext[Any], validated: dict[str, Any]) -> Permit:
        response, _ = _last_response(ctx.messages)
        parts = [part for part in response.tool_calls if part.tool_call_id == ctx.tool_call_id]
        if response.run_id is None or len(parts) != 1:
            raise ConclaveError("invalid-options", "The messages lack this call or its `run_id`, so it cannot pause.")
        key = self._key_of(response, parts[0])
        given = self._arguments(ctx, parts[0], validated)
        call = GuardedCall(self._conclave, self._tool.name, key, given)
        if request := (response.metadata or {}).get(key):
            approval = await to_thread.run_sync(call.find, request)
        else:
            refuse_unknown(unknown_to_pydantic(partial(given.validate, deepcopy(given.raw)), given.validated))
            context = [ctx] if self._tool.takes_ctx else []
            if (ask := await to_thread.run_sync(partial(self._policy, *context, **validated))) is None:
                return Permit(validated)
            request = call.prepare(ask)
            self._open_keys.add(key)
            approval = await to_thread.run_sync(self._gate.send, partial(call.submit, request, ctx.conversation_id))
            response.metadata = {**(response.metadata or {}), key: request}
        if approval is None:
            raise ApprovalRequired({"conclave_key": key})
        self._open_keys.discard(key)
        permit, single = call.permit(approval), self._tool.function_schema.single_arg_name
        return replace(permit, arguments={single: permit.arguments}) if single else permit

    def _arguments(self, ctx: RunContext[Any], part: ToolCallPart, validated: dict[str, Any]) -> Arguments:
        schema = self._tool.function_schema

        def unwrap(arguments: dict[str, Any]) -> Any:
            # If the only parameter is an object, the model sends its fields. The person sees and edits those too.
            return arguments[schema.single_arg_name] if schema.single_arg_name else arguments

        def validate(raw: dict[str, Any], **how: Any) -> Any:
            return unwrap(schema.validator.validate_python(raw, strict=False, context=ctx.validation_context, **how))

        by_name = partial(validate, by_alias=False, by_name=True)
        return Arguments(part.args_as_dict(), unwrap(validated), validate, by_name)

    def _key_of(self, response: ModelResponse, part: ToolCallPart) -> str:
        """The model's id of a call can repeat in every response, and an app could use one id for two runs."""
        return key_of(response.run_id, f"{response.timestamp:%Y%m%dT%H%M%S.%f}", self._tool.name, part.tool_call_id)

    def _paused_in(self, messages: Sequence[ModelMessage]) -> dict[str, str]:
        """Returns the id of each call of this tool that has asked and has not run, by its key."""
        response, later = _last_response(messages)
        returns = (part for message in later for part in message.parts if isinstance(part, ToolReturnPart))
        ran = {one.tool_call_id for one in returns if isinstance(one.metadata, dict) and RECEIPT_FIELD in one.metadata}
        ids = {self._key_of(response, part): part.tool_call_id for part in response.tool_calls}
        return {key: call_id for key, call_id in ids.items() if key in (response.metadata or {}) and call_id not in ran}


@dataclass
class _Toolset(WrapperToolset[Any]):
    """Stands directly before the tool, so that no hook can change an approved call."""

    decide: Callable[[RunContext[Any], dict[str, Any]], Awaitable[Permit]]

    @override
    async def call_tool(
        self, name: str, tool_args: dict[str, Any], ctx: RunContext[Any], tool: ToolsetTool[Any]
    ) -> Any:
        try:
            permit = await self.decide(ctx, tool_args)
        except RefusedError as error:
            raise ToolFailed(str(error)) from None
        if tool.args_validator_func and permit.arguments != tool_args:
            checked = tool.args_validator_func(ctx, **deepcopy(permit.arguments))
            if inspect.isawaitable(checked):
                await checked
        with permit.as_current():
            return _annotated(await super().call_tool(name, permit.arguments, ctx, tool), permit)


def _last_response(messages: Sequence[ModelMessage]) -> tuple[ModelResponse, Sequence[ModelMessage]]:
    """Returns the model's last response, or an empty one, and the messages after it."""
    for index in reversed(range(len(messages))):
        if isinstance(response := messages[index], ModelResponse):
            return response, messages[index + 1 :]
    return ModelResponse([]), []


def _annotated(result: Any, permit: Permit) -> Any:
    if permit.approval is None:
        return result
    returned = result if isinstance(result, ToolReturn) else ToolReturn(result)
    if (notice := permit.edit_notice()) is not None:
        own = [returned.content] if isinstance(returned.content, str) else returned.content or []
        returned = replace(returned, content=[*own, notice])
    if not isinstance(returned.metadata, dict | None):
        return returned
    return replace(returned, metadata={**(returned.metadata or {}), RECEIPT_FIELD: permit.approval.receipt.decode()})
