"""Agents with the guarded tool `buy`, in each framework. Each run makes a new agent, as a new process would.

Their scripted model makes the calls in `turns`, and repeats its ids of tool calls in every turn.
"""

import asyncio
from collections.abc import Callable
from typing import Any

from fake_worker import DANA
from langchain.agents import create_agent
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessage, BaseMessage, ToolMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langchain_core.runnables import RunnableLambda
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import ToolNode, tools_condition
from langgraph.types import Command
from pydantic_ai import (
    Agent,
    DeferredToolRequests,
    DeferredToolResults,
    ModelMessage,
    ModelMessagesTypeAdapter,
    ModelResponse,
    TextPart,
    ToolApproved,
    ToolCallPart,
    ToolReturnPart,
)
from pydantic_ai.models.function import AgentInfo, FunctionModel

from conclave import Ask, Conclave, current_approval, langchain, pydantic_ai

GRAPHS = ["create_agent", "tool_node", "own_node", "deep_agent"]
HOSTS = [*GRAPHS, *(f"{graph}-async" for graph in GRAPHS), "pydantic_ai"]


class Shop:
    def __init__(self, conclave: Conclave) -> None:
        def buy(euros: int, account: str = "company") -> str:
            """Buys."""
            return self.pay(euros, account)

        self.conclave = conclave
        self.tool: Any = buy
        self.policy: Callable[..., Any] = lambda *_, **__: Ask(DANA, "Buy?", editable={"euros": {}})
        self.turns: list[list[dict[str, Any]]] = [[{"euros": 80}]]
        self.paid: list[tuple[Any, ...]] = []
        self.keys: list[str | None] = []
        # What the model has read last, and the receipts that came with it.
        self.heard = ""
        self.receipts: list[str] = []

    def pay(self, *arguments: Any) -> str:
        approval = current_approval()
        self.paid.append(arguments)
        self.keys.append(None if approval is None else approval.key)
        return "Bought"

    def calls(self, turn: int) -> list[tuple[str, dict[str, Any]]]:
        return [(f"call_{index}", arguments) for index, arguments in enumerate([*self.turns, []][turn])]


class ScriptedModel(BaseChatModel):
    shop: Shop

    @property
    def _llm_type(self) -> str:
        return "scripted"

    def bind_tools(self, *args: Any, **kwargs: Any) -> Any:
        return self

    def _generate(self, messages: list[BaseMessage], *args: Any, **kwargs: Any) -> ChatResult:
        prompt = [message.text for message in messages if message.type == "human"][-1]
        turn = sum(isinstance(message, AIMessage) for message in messages)
        calls = []
        if prompt == "Delegate" and turn == 0:
            calls = [{"name": "task", "args": {"description": "Buy", "subagent_type": "general-purpose"}, "id": "t"}]
        elif prompt == "Buy":
            results = [message for message in messages if isinstance(message, ToolMessage)]
            self.shop.heard = "\n".join(result.text for result in results)
            self.shop.receipts = [result.response_metadata.get("conclave_receipt", "") for result in results]
            calls = [{"name": "buy", "args": args, "id": call_id} for call_id, args in self.shop.calls(turn)]
        return ChatResult(generations=[ChatGeneration(message=AIMessage("Fine", tool_calls=calls))])


class GraphShop(Shop):
    def __init__(self, conclave: Conclave, host: str = "create_agent") -> None:
        super().__init__(conclave)
        self.kind, self.is_async = host.removesuffix("-async"), host.endswith("-async")
        self.saver: Any = langchain.ApprovalSaver(conclave, InMemorySaver())
        self.middleware: list[Any] = []
        self.options: dict[str, Any] = {"config": {"configurable": {"thread_id": "chat-1"}}}

    def start(self) -> None:
        self.resume({"messages": ["Delegate" if self.kind == "deep_agent" else "Buy"]})

    def forge(self) -> None:
        self.resume(Command(resume={"decisions": [{"type": "approve"}]}))

    def move_on(self) -> None:
        self.resume({"messages": ["Any news?"]})

    def resume(self, given: Any = None) -> None:
        if self.is_async:
            asyncio.run(self.graph().ainvoke(given, **self.options))
        else:
            self.graph().invoke(given, **self.options)

    def graph(self) -> Any:
        model, buy = ScriptedModel(shop=self), langchain.guard(self.policy)(self.tool)
        if self.kind == "create_agent":
            return create_agent(model, [buy], middleware=self.middleware, checkpointer=self.saver)
        if self.kind == "deep_agent":
            from deepagents import create_deep_agent  # This import takes seconds.

            return create_deep_agent(model, [buy], middleware=self.middleware, checkpointer=self.saver)

        def own(state: Any) -> Any:
            return {"messages": buy.batch(state["messages"][-1].tool_calls)}

        async def own_async(state: Any) -> Any:
            return {"messages": await buy.abatch(state["messages"][-1].tool_calls)}

        graph: Any = StateGraph(MessagesState)
        graph.add_node("model", lambda state: {"messages": [model.invoke(state["messages"])]})
        graph.add_node("tools", ToolNode([buy]) if self.kind == "tool_node" else RunnableLambda(own, own_async))
        graph.add_edge(START, "model").add_conditional_edges("model", tools_condition).add_edge("tools", "model")
        return graph.compile(checkpointer=self.saver)


class PydanticShop(Shop):
    def __init__(self, conclave: Conclave) -> None:
        super().__init__(conclave)
        self.messages = b"[]"
        self.capabilities: list[Any] = []

    def start(self) -> None:
        self.resume("Buy", conversation_id="chat-1")

    def forge(self) -> None:
        approved = ToolApproved(override_args={"euros": 8000})
        self.resume(deferred_tool_results=DeferredToolResults(approvals={"call_0": approved}))

    def move_on(self) -> None:
        self.resume("Any news?", deferred_tool_results=DeferredToolResults(approvals={"call_0": False}))

    def resume(self, prompt: str | None = None, **options: Any) -> None:
        history = ModelMessagesTypeAdapter.validate_json(self.messages)
        self.messages = self.agent().run_sync(prompt, message_history=history, **options).all_messages_json()

    def agent(self) -> Any:
        capabilities = [*self.capabilities, pydantic_ai.guard(self.conclave, self.policy)(self.tool)]
        return Agent(FunctionModel(self.answer), output_type=[str, DeferredToolRequests], capabilities=capabilities)

    def answer(self, messages: list[ModelMessage], info: AgentInfo) -> ModelResponse:
        parts = [part for message in messages[1:] for part in message.parts]
        self.heard = "\n".join(str(getattr(part, "content", "")) for part in parts)
        results = [part for part in parts if isinstance(part, ToolReturnPart)]
        self.receipts = [(result.metadata or {}).get("conclave_receipt", "") for result in results]
        calls = self.calls(sum(isinstance(message, ModelResponse) for message in messages))
        return ModelResponse([TextPart("Fine"), *(ToolCallPart("buy", args, call_id) for call_id, args in calls)])


Host = GraphShop | PydanticShop


def open_shop(host: str, conclave: Conclave) -> Host:
    return PydanticShop(conclave) if host == "pydantic_ai" else GraphShop(conclave, host)
