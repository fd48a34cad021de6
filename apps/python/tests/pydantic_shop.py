"""The guide's recipe for Pydantic AI needs a model and a store. `test_recipes.py` explains the model's script."""

import json
from pathlib import Path
from typing import Any

from guide import Sample
from pydantic_ai import (
    DeferredToolResults,
    ModelMessage,
    ModelMessagesTypeAdapter,
    ModelResponse,
    TextPart,
    ToolCallPart,
)
from pydantic_ai.models.function import AgentInfo, FunctionModel

from conclave import Conclave


def answer(messages: list[ModelMessage], _: AgentInfo) -> ModelResponse:
    parts = [part for message in messages if message.kind == "request" for part in message.parts]
    prompt = next(str(part.content) for part in parts if part.part_kind == "user-prompt")
    turns: list[list[dict[str, Any]]] = [*json.loads(prompt), []]
    turn = turns[sum(message.kind == "response" for message in messages)]
    calls = [ToolCallPart("buy", arguments, f"call_{index}") for index, arguments in enumerate(turn)]
    heard = "\n".join(str(part.content) for part in parts if part.part_kind == "tool-return")
    return ModelResponse(calls) if calls else ModelResponse([TextPart(heard)])


class FolderStore:
    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def get(self, chat: str, default: str) -> bytes | str:
        file = self._folder / chat
        return file.read_bytes() if file.exists() else default

    def __setitem__(self, chat: str, messages: bytes) -> None:
        (self._folder / chat).write_bytes(messages)


class Shop(Sample):
    def __init__(self, conclave: Conclave, folder: Path) -> None:
        self._store = FolderStore(folder)
        super().__init__("purchase pydantic", conclave, model=FunctionModel(answer), store=self._store)

    def run(self, chat: str, prompt: str | None = None) -> str | None:
        """Returns the model's answer, or `None` if the run is paused."""
        output = self.names["run"](chat, prompt)
        return output if isinstance(output, str) else None

    def forge(self, chat: str) -> None:
        """Resumes with the framework's own kind of approval."""
        messages = ModelMessagesTypeAdapter.validate_json(self._store.get(chat, "[]"))
        approved = DeferredToolResults(approvals={"call_0": True})
        self.names["agent"].run_sync(message_history=messages, deferred_tool_results=approved)
