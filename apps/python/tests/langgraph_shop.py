"""The guide's recipe for LangGraph needs a model and a checkpointer. `test_recipes.py` explains the model's script."""

import json
import sqlite3
from pathlib import Path
from typing import Any

from guide import Sample
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessage, BaseMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langgraph.checkpoint.sqlite import SqliteSaver
from langgraph.types import Command

from conclave import Conclave


class ScriptedModel(BaseChatModel):
    @property
    def _llm_type(self) -> str:
        return "scripted"

    def bind_tools(self, *args: Any, **kwargs: Any) -> Any:
        return self

    def _generate(self, messages: list[BaseMessage], *args: Any, **kwargs: Any) -> ChatResult:
        turns: list[list[dict[str, Any]]] = [*json.loads(messages[0].text), []]
        turn = turns[sum(message.type == "ai" for message in messages)]
        calls = [{"name": "buy", "args": arguments, "id": f"call_{index}"} for index, arguments in enumerate(turn)]
        heard = "\n".join(message.text for message in messages if message.type == "tool")
        return ChatResult(generations=[ChatGeneration(message=AIMessage(heard, tool_calls=calls))])


class Shop(Sample):
    def __init__(self, conclave: Conclave, folder: Path) -> None:
        saver = SqliteSaver(sqlite3.connect(folder / "checkpoints.db", check_same_thread=False))
        super().__init__("purchase langgraph", conclave, model=ScriptedModel(), saver=saver)

    def run(self, chat: str, prompt: str | None = None) -> str | None:
        """Returns the model's answer, or `None` if the run is paused."""
        result = self.names["run"](chat, prompt)
        return None if "__interrupt__" in result else str(result["messages"][-1].text)

    def forge(self, chat: str) -> None:
        """Resumes with the framework's own kind of approval."""
        self.names["agent"].invoke(Command(resume="approve"), {"configurable": {"thread_id": chat}})
