"""Guards a tool in LangChain, LangGraph and Deep Agents. It needs the extra `conclave-client[langchain]`."""

import json
from collections.abc import Callable
from contextlib import AbstractContextManager
from copy import deepcopy
from dataclasses import dataclass
from functools import partial, wraps
from typing import Any, NoReturn

from anyio import to_thread
from langchain_core.messages import ToolMessage
from langchain_core.runnables import ensure_config
from langchain_core.tools import FILTERED_ARGS, BaseTool, ToolException
from langchain_core.tools import tool as as_tool
from langgraph.constants import CONFIG_KEY_CHECKPOINTER
from langgraph.runtime import get_runtime
from langgraph.types import Command, interrupt
from pydantic import BaseModel, ValidationError
from pydantic_core import to_jsonable_python
from typing_extensions import override

from ._errors import ConclaveError
from ._guard.arguments import Arguments
from ._guard.call import RECEIPT_FIELD, GuardedCall, Permit, Policy, RefusedError, withdraw_abandoned
from ._guard.run import Run
from ._guard.saver import ApprovalSaver
from ._guard.siblings import Siblings
from ._guard.unknown import Path, refuse_unknown, unknown_to_pydantic, unknown_to_schema
from ._log import Log

__all__ = ["ApprovalSaver", "guard"]


def guard(policy: Policy) -> Callable[[BaseTool | Callable[..., Any]], BaseTool]:
    """Returns a decorator for a tool or a function. The new tool interrupts its graph while a person decides.

    The callback's `state` is the thread's id. Any process can resume it with `graph.invoke(None, config)`, and no value
    of a resume can approve. The tool's message has the receipt in `response_metadata["conclave_receipt"]`.

    If the tool may not run, it returns a `ToolMessage` with the status `error`. Invoked with plain arguments, it raises
    `ToolException` instead. Outside a graph with an `ApprovalSaver`, it raises `ConclaveError` (`invalid-options`).

    Args:
        policy: Gets the tool's validated and injected arguments by name. Returns an `Ask`, or `None` if this call needs
            no approval. A resume does not call it again.
    """

    def decorate(given: BaseTool | Callable[..., Any]) -> BaseTool:
        tool = given if isinstance(given, BaseTool) else as_tool(given)
        schema = tool.get_input_schema() if tool.args_schema is None else tool.args_schema
        if not isinstance(schema, dict) and not issubclass(schema, BaseModel):
            raise TypeError(f"The `args_schema` of `{tool.name}` must be a Pydantic 2 model or a JSON Schema.")
        tool = tool.model_copy(update={"args_schema": schema})
        for name, field in getattr(schema, "model_fields", {}).items():
            if field.validation_alias not in (None, name) and not tool._filter_injected_args({name: None}):
                raise TypeError(f"`{name}` of `{tool.name}` is injected, but a model could set it through its alias.")
        function = getattr(tool, "func", None) or getattr(tool, "coroutine", None)
        stub = function and wraps(function)(lambda *_, **__: _refuse(tool))
        guarded = _GuardedTool(**{name: getattr(tool, name) for name in BaseTool.model_fields}, func=stub)
        guarded._tool, guarded._policy = tool, policy
        return guarded

    return decorate


class _GuardedTool(BaseTool):
    # `ToolNode` reads this function's annotations to learn what to inject.
    func: Callable[..., Any] | None
    _tool: BaseTool
    _policy: Policy

    @override
    def run(self, tool_input: str | dict[str, Any], *args: Any, **options: Any) -> Any:
        call = _Invocation(self._tool, tool_input, options.get("tool_call_id"))
        with call.take_key() as key:
            step = call.begin(key, self._policy)
            if isinstance(step, _Answer):
                return step.result
            with step.as_current():
                result = self._unvalidated().run(step.arguments, *args, **options)
            return call.finish(key, step, result)

    @override
    async def arun(self, tool_input: str | dict[str, Any], *args: Any, **options: Any) -> Any:
        call = _Invocation(self._tool, tool_input, options.get("tool_call_id"))
        async with call.siblings.join():
            with call.take_key() as key:
                step = await to_thread.run_sync(call.begin, key, self._policy)
                if isinstance(step, _Answer):
                    return step.result
                with step.as_current():
                    result = await self._unvalidated().arun(step.arguments, *args, **options)
                return await to_thread.run_sync(call.finish, key, step, result)

    @override
    def _run(self, *args: Any, **kwargs: Any) -> NoReturn:
        _refuse(self)

    def _unvalidated(self) -> BaseTool:
        """LangChain does not validate against a JSON Schema, so this copy gets the approved values unchanged."""
        settings = {name: getattr(self, name) for name in BaseTool.model_fields}
        return self._tool.model_copy(update=settings | {"args_schema": {"type": "object", "properties": {}}})


@dataclass(frozen=True)
class _Answer:
    """What to return instead of running the tool."""

    result: Any


class _Invocation:
    """One call of a guarded tool, in one run of a LangGraph task."""

    def __init__(self, tool: BaseTool, given: str | dict[str, Any], call_id: str | None) -> None:
        self._config = ensure_config()
        saver = self._config["configurable"].get(CONFIG_KEY_CHECKPOINTER)
        if not isinstance(saver, ApprovalSaver) or (task := get_runtime().execution_info) is None:
            _refuse(tool)
        self._run = Run(self._config)
        if not self._run.can_pause():
            _refuse(tool)
        self._saver, self._task, self._tool, self._call_id = saver, task, tool, call_id
        self.siblings = Siblings.of(self._config, task.node_attempt)
        self._raw, self._injected = self._split({next(iter(tool.args)): given} if isinstance(given, str) else given)

    def take_key(self) -> AbstractContextManager[str]:
        """Yields a key that a resume finds again, in whatever order the task's calls start."""
        raw = json.dumps(to_jsonable_python(self._raw, serialize_unknown=True, bytes_mode="hex"), sort_keys=True)
        identity = (str(self._task.thread_id), self._task.task_id, self._tool.name, self._call_id, raw)
        return self.siblings.take_key(identity)

    def begin(self, key: str, policy: Policy) -> Permit | _Answer:
        """Decides whether the tool runs. Interrupts the graph while the request is open."""
        stored = self._saver.load_call(self._config, key)
        if stored and stored["phase"] == "returned":
            return _Answer(stored["value"])
        try:
            return self._decide(key, policy, stored["value"] if stored else None)
        except RefusedError as error:
            if self._call_id is None:
                raise ToolException(str(error)) from None
            return _Answer(ToolMessage(str(error), name=self._tool.name, tool_call_id=self._call_id, status="error"))

    def finish(self, key: str, permit: Permit, result: Any) -> Any:
        """Stores the result, because LangGraph runs the whole task again if another of its calls is paused."""
        for message in _messages_in(result):
            if permit.approval is not None and message.tool_call_id == self._call_id:
                message.response_metadata[RECEIPT_FIELD] = permit.approval.receipt.decode()
                if (notice := permit.edit_notice()) is not None:
                    _append(message, notice)
        try:
            self._saver.store_call(self._config, key, "returned", result)
        except TypeError:
            Log(key).warning("tool result cannot be stored", tool=self._tool.name)
        return result

    def _decide(self, key: str, policy: Policy, request: str | None) -> Permit:
        try:
            validated, injected = self._parse(deepcopy(self._raw))
        except ValidationError as error:
            problems = error.json(include_url=False, include_context=False, include_input=False)
            raise RefusedError(f"Its arguments are invalid: {problems}") from None
        arguments = Arguments(
            self._raw, validated, lambda raw: self._parse(raw)[0], lambda named: self._parse_by_name(named | injected)
        )
        call = GuardedCall(self._saver.conclave, self._tool.name, key, arguments)
        submit = partial(call.submit, state=str(self._task.thread_id))
        if request is None:
            refuse_unknown(self._unknown(validated))
            if (ask := policy(**validated, **injected)) is None:
                return Permit(validated | injected)
            # Stored before it is sent, so that a crash leaves no unknown request.
            self._saver.store_call(self._config, key, "asked", request := call.prepare(ask))
            approval = self._run.ask(partial(submit, request), partial(withdraw_abandoned, self._saver.conclave, key))
        else:
            approval = submit(request)
        while approval is None:
            # It returns once for each earlier resume that passed a value, and then stops the run.
            interrupt({"conclave_key": key, "tool": self._tool.name})
        self._saver.store_call(self._config, key, "decided", request)
        return Permit(call.permit(approval).arguments | injected, approval)

    def _unknown(self, validated: dict[str, Any]) -> list[Path]:
        schema: Any = self._tool.args_schema
        if isinstance(schema, dict):
            return unknown_to_schema(schema, [{"properties": {}}, schema], self._raw)
        paths = unknown_to_pydantic(partial(schema.model_validate, deepcopy(self._raw) | self._injected), validated)
        return [path for path in paths if path[0] not in self._injected]

    def _parse(self, raw: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
        if isinstance(schema := self._tool.args_schema, dict):
            return _defaults(schema) | raw, self._injected
        parsed: Any = self._tool._parse_input(raw | self._injected, self._call_id)
        return self._split(parsed)

    def _parse_by_name(self, named: dict[str, Any]) -> dict[str, Any]:
        schema: Any = self._tool.args_schema
        if not isinstance(schema, dict):
            model = schema.model_validate(named, strict=False, by_alias=False, by_name=True)
            # LangChain's schema has a field for `*args` and `**kwargs`, whose default is no argument.
            named = {name: value for name, value in model if name in named or name not in ("args", "kwargs")}
        return self._split(named)[0]

    def _split(self, arguments: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
        """Returns the arguments that the model chooses, and those that the framework injects."""
        # LangChain filters two more names out of its traces, but a model can send those.
        chosen = {*self._tool._filter_injected_args(arguments), *FILTERED_ARGS}
        injected = {name: value for name, value in arguments.items() if name not in chosen}
        return {name: value for name, value in arguments.items() if name in chosen}, injected


def _refuse(tool: BaseTool) -> NoReturn:
    message = f"`{tool.name}` cannot pause here. Its graph needs an `ApprovalSaver`, and no `checkpointer=False`."
    raise ConclaveError("invalid-options", message)


def _defaults(schema: dict[str, Any]) -> dict[str, Any]:
    """Returns a JSON Schema's defaults, which the tool's MCP server would add."""
    known = schema.get("properties", {})
    defaults = {name: one["default"] for name, one in known.items() if isinstance(one, dict) and "default" in one}
    return deepcopy(defaults)


def _messages_in(result: Any) -> list[ToolMessage]:
    if isinstance(result, list):
        return [message for one in result for message in _messages_in(one)]
    if isinstance(result, Command) and isinstance(result.update, dict):
        return _messages_in(result.update.get("messages"))
    return [result] if isinstance(result, ToolMessage) else []


def _append(message: ToolMessage, text: str) -> None:
    if isinstance(message.content, str):
        message.content += f"\n\n{text}"
    else:
        message.content = [*message.content, {"type": "text", "text": text}]
