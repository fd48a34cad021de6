"""What is special about a guarded tool in LangChain and LangGraph."""

import asyncio
from typing import Annotated, Any

import pytest
from fake_worker import DANA, FakeWorker
from hosts import GraphShop
from langchain.agents.middleware import wrap_tool_call
from langchain.tools import InjectedState, InjectedToolCallId, ToolRuntime
from langchain_core.messages import ToolMessage
from langchain_core.tools import BaseTool, StructuredTool, ToolException
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.checkpoint.sqlite.aio import AsyncSqliteSaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, RetryPolicy
from pydantic import BaseModel, Field

from conclave import Ask, ConclaveError
from conclave.langchain import ApprovalSaver, guard


@pytest.fixture
def shop(worker: FakeWorker) -> GraphShop:
    return GraphShop(worker.client())


@pytest.mark.parametrize("kind", ["function", "class", "json-schema"])
def test_an_argument_that_the_tool_lacks_is_refused(shop: GraphShop, worker: FakeWorker, kind: str) -> None:
    class Buy(BaseTool):
        def _run(self, euros: int, account: str = "company") -> str:
            return shop.pay(euros, account)

    schema = {"properties": {"euros": {}, "account": {"default": "company"}}}
    remote = StructuredTool(name="buy", func=shop.tool, args_schema=schema)
    shop.tool = {"function": shop.tool, "class": Buy(name="buy", description="Buys."), "json-schema": remote}[kind]
    shop.turns = [[{"euros": 80, "dry_run": True, "callbacks": "x"}], [{"euros": 80}]]
    shop.start()
    assert "`callbacks`, `dry_run`" in shop.heard
    [key] = worker.open_keys()
    assert worker.requests[key]["input"] == {"euros": 80, "account": "company"}
    worker.end(key, "edited", {"euros": 50})
    shop.resume()
    assert shop.paid == [(50, "company")]


def test_a_json_schema_refuses_a_nested_argument_that_it_lacks(shop: GraphShop, worker: FakeWorker) -> None:
    class Item(BaseModel):
        labels: dict[str, int]

    class Order(BaseModel):
        items: list[Item] | None

    shop.tool = StructuredTool(name="buy", func=shop.tool, args_schema=Order.model_json_schema())
    shop.turns = [[{"items": [{"labels": {"any": 1}, "dry_run": True}]}]]
    shop.start()
    assert worker.received == []
    assert shop.heard.endswith(": `items.0.dry_run`.")


def test_the_model_cannot_set_an_injected_argument_through_an_alias(shop: GraphShop) -> None:
    class Order(BaseModel):
        account: Annotated[str, InjectedState("account")] = Field(alias="payer")

    with pytest.raises(TypeError, match="alias"):
        guard(shop.policy)(StructuredTool(name="buy", func=shop.tool, args_schema=Order))


def test_an_async_tool_and_its_policy_get_injected_arguments_unsigned(shop: GraphShop, worker: FakeWorker) -> None:
    async def buy(
        euros: int,
        runtime: ToolRuntime[Any],
        state: Annotated[Any, InjectedState],
        call: Annotated[str, InjectedToolCallId],
    ) -> Command[Any]:
        """Buys."""
        text = shop.pay(euros, runtime.context, len(state["messages"]))
        return Command(update={"messages": [ToolMessage(text, tool_call_id=call)]})

    async def run() -> None:
        async with AsyncSqliteSaver.from_conn_string(":memory:") as saver:
            shop.saver = ApprovalSaver(shop.conclave, saver)
            await shop.graph().ainvoke({"messages": ["Buy"]}, context=DANA, **shop.options)
            worker.end(worker.open_keys()[0], "edited", {"euros": 50})
            await shop.graph().ainvoke(None, context=DANA, **shop.options)

    shop.tool, shop.policy = buy, lambda runtime, **_: Ask(runtime.context, "Buy?", editable={"euros": {}})
    asyncio.run(run())
    [(key, request)] = worker.requests.items()
    assert (request["input"], shop.paid, shop.keys) == ({"euros": 80}, [(50, DANA, 2)], [key])
    assert "The approver changed the call" in shop.heard


@pytest.mark.parametrize("durability", ["sync", "async", "exit"])
@pytest.mark.parametrize("kind", ["create_agent", "deep_agent"])
def test_a_swallowed_interrupt_withdraws(shop: GraphShop, worker: FakeWorker, kind: str, durability: str) -> None:
    def swallow(request: Any, handler: Any) -> Any:
        try:
            return handler(request)
        except Exception:  # noqa: BLE001
            return ToolMessage("Failed", tool_call_id=request.tool_call["id"])

    shop.kind, shop.middleware, shop.options["durability"] = kind, [wrap_tool_call(swallow)], durability
    shop.start()
    assert (len(worker.requests), worker.open_keys(), shop.paid) == (1, [], [])


@pytest.mark.parametrize("durability", ["sync", "exit"])
def test_a_resume_of_an_open_request_withdraws_nothing(shop: GraphShop, worker: FakeWorker, durability: str) -> None:
    shop.kind, shop.options["durability"] = "deep_agent", durability
    shop.start()
    [key] = worker.open_keys()
    shop.resume()
    assert worker.open_keys() == [key]


def test_a_failed_withdrawal_is_repeated(shop: GraphShop, worker: FakeWorker, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(key: str, note: str) -> None:
        monkeypatch.undo()
        raise ConclaveError("unauthenticated", "The secret has changed.")

    shop.start()
    monkeypatch.setattr(shop.conclave, "withdraw_approval", fail)
    shop.move_on()
    assert worker.open_keys() == []


def test_deleting_a_thread_withdraws_its_request(shop: GraphShop, worker: FakeWorker) -> None:
    shop.start()
    shop.saver.delete_thread("chat-1")
    assert (len(worker.requests), worker.open_keys(), list(shop.saver.list(None))) == (1, [], [])


def test_the_history_of_a_thread_has_only_its_own_steps(shop: GraphShop) -> None:
    shop.start()
    history = shop.graph().get_state_history(shop.options["config"])
    assert [state.metadata["step"] for state in history] == [1, 0, -1]


def test_a_node_asks_for_each_equal_call_but_not_for_a_retry(shop: GraphShop, worker: FakeWorker) -> None:
    @guard(shop.policy)
    def buy(euros: int) -> None:
        """Fails at its second call."""
        shop.pay(euros)
        if len(shop.paid) == 2:
            raise ConnectionError

    def node(state: MessagesState) -> None:
        for _ in range(3):
            buy.invoke({"euros": 80})

    retry = RetryPolicy(initial_interval=0, jitter=False, retry_on=ConnectionError)
    graph = StateGraph(MessagesState).add_node(node, retry_policy=retry).add_edge(START, "node").compile(shop.saver)
    graph.invoke({"messages": []}, **shop.options)
    for _ in range(2):
        worker.end(worker.open_keys()[0])
        graph.invoke(None, **shop.options)
    first, second, third = worker.requests
    worker.end(third, "rejected")
    with pytest.raises(ToolException, match="rejected"):
        graph.invoke(None, **shop.options)
    assert shop.keys == [first, second, second]


def test_a_node_with_a_timeout_can_pause(shop: GraphShop, worker: FakeWorker) -> None:
    async def node(state: MessagesState) -> None:
        await guard(shop.policy)(shop.tool).ainvoke({"euros": 80})

    graph = StateGraph(MessagesState).add_node(node, timeout=600).add_edge(START, "node").compile(shop.saver)
    asyncio.run(graph.ainvoke({"messages": []}, **shop.options))
    assert len(worker.open_keys()) == 1


def test_a_tool_that_cannot_pause_neither_runs_nor_asks(shop: GraphShop, worker: FakeWorker) -> None:
    buy: Any = guard(shop.policy)(shop.tool)

    def start_with(saver: Any) -> None:
        shop.saver = saver
        shop.start()

    def start_inside(*savers: Any) -> None:
        graph = GraphShop(shop.conclave).graph().builder
        for saver in savers:
            graph = StateGraph(MessagesState).add_node("inner", graph.compile(saver)).add_edge(START, "inner")
        graph.compile(shop.saver).invoke({"messages": ["Buy"]}, **shop.options)

    attempts: list[Any] = [
        lambda: start_inside(False),
        lambda: start_inside(None, False),
        lambda: buy.invoke({"euros": 80}),
        lambda: asyncio.run(buy.ainvoke({"euros": 80})),
        lambda: buy.func(80),
        lambda: start_with(None),
        lambda: start_with(InMemorySaver()),
    ]
    for attempt in attempts:
        with pytest.raises(ConclaveError, match="cannot pause"):
            attempt()
    assert (worker.received, shop.paid) == ([], [])


def test_a_pause_does_not_cut_off_an_approved_call_of_the_same_node(shop: GraphShop, worker: FakeWorker) -> None:
    async def buy(euros: int) -> str:
        """Takes far more turns of the event loop than the other call needs to pause."""
        for _ in range(20_000):
            await asyncio.sleep(0)
        return shop.pay(euros)

    shop.kind, shop.is_async = "tool_node", True
    shop.tool, shop.turns = buy, [[{"euros": 80}] * 2]
    shop.start()
    worker.end(key := worker.open_keys()[0])
    shop.resume()
    assert shop.keys == [key]
