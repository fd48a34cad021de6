"""Runs the middleware in `create_agent`, with a scripted model that repeats its ids of tool calls in every turn."""

import asyncio
from typing import Any

import pytest
from fake_worker import DANA, FINGERPRINT, FakeWorker
from langchain.agents import create_agent
from langchain.tools import ToolRuntime, tool
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessage, BaseMessage, ToolMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.types import Command

from conclave import ConclaveError, Expected, verify_approval
from conclave.langchain import ApprovalMiddleware


class ScriptedModel(BaseChatModel):
    """Calls the tools that `turns` names, and then stops."""

    turns: list[list[str]]

    @property
    def _llm_type(self) -> str:
        return "scripted"

    def bind_tools(self, *args: Any, **kwargs: Any) -> Any:
        return self

    def _generate(self, messages: list[BaseMessage], *args: Any, **kwargs: Any) -> ChatResult:
        names = [*self.turns, []][sum(isinstance(message, AIMessage) for message in messages)]
        calls = [{"name": name, "args": {"total": 80}, "id": f"call_{index}"} for index, name in enumerate(names)]
        return ChatResult(generations=[ChatGeneration(message=AIMessage("", tool_calls=calls))])


class Shop:
    """Makes a new agent for each run, as a new process would. Only the checkpoints stay."""

    def __init__(self, worker: FakeWorker, is_async: bool) -> None:
        self.worker, self.is_async = worker, is_async
        self.saver: InMemorySaver | None = InMemorySaver()
        self.thread_id: str | None = "thread-1"
        self.guarded = {"buy": "Buy?"}
        self.turns = [["buy"]]
        self.paid: list[tuple[str, int]] = []

    def start(self) -> Any:
        return self.run({"messages": ["Buy chairs"]})

    def run(self, given: Any = None) -> Any:
        @tool(description="Buys.")
        def buy(total: int, runtime: ToolRuntime[Any]) -> str:
            assert runtime.execution_info
            self.paid.append((runtime.execution_info.task_id, total))
            return "Bought"

        @tool(description="Needs no approval.")
        def look(total: int) -> str:
            return "Looked"

        middleware = ApprovalMiddleware(
            self.worker.client(),
            tools=self.guarded,
            approver=lambda runtime: runtime.context["user"],
            editable={name: {"total": {"type": "integer"}, "absent": {}} for name in self.guarded},
        )
        model = ScriptedModel(turns=self.turns)
        agent: Any = create_agent(model, [buy, look], middleware=[middleware], checkpointer=self.saver)
        config = {"configurable": {"thread_id": self.thread_id}} if self.thread_id else {}
        if self.is_async:
            return asyncio.run(agent.ainvoke(given, config, context={"user": DANA}))
        return agent.invoke(given, config, context={"user": DANA})


@pytest.fixture(params=["sync", "async"])
def shop(request: pytest.FixtureRequest, worker: FakeWorker) -> Shop:
    return Shop(worker, request.param == "async")


def results(state: Any) -> list[ToolMessage]:
    return [message for message in state["messages"] if isinstance(message, ToolMessage)]


def test_an_approved_tool_runs_once_and_keeps_the_receipt(shop: Shop, worker: FakeWorker) -> None:
    [stop] = shop.start()["__interrupt__"]
    key = stop.value["conclave_key"]
    assert (worker.states, shop.paid) == ({key: "thread-1"}, [])
    worker.end(key)
    shop.run()
    [message] = results(shop.run())
    assert (message.content, shop.paid) == ("Bought", [(key, 80)])
    expect = Expected(asker="agent:shop", to=DANA, key=key, text="Buy?", input={"total": 80})
    verify_approval(message.response_metadata["conclave_receipt"], registry_key=FINGERPRINT, expect=expect)


def test_the_tool_gets_an_edit_and_the_model_hears_of_it(shop: Shop, worker: FakeWorker) -> None:
    shop.start()
    [key] = worker.open_keys()
    worker.end(key, "edited", {"total": 50})
    [message] = results(shop.run())
    assert shop.paid == [(key, 50)]
    assert message.text.startswith('Bought\n\nThe approver changed the call, so the tool ran with {"total":50}.')


@pytest.mark.parametrize("outcome", ["rejected", "withdrawn", "expired"])
def test_the_model_hears_why_a_tool_did_not_run(shop: Shop, worker: FakeWorker, outcome: str) -> None:
    shop.start()
    worker.end(worker.open_keys()[0], outcome, note="Too dear")
    [message] = results(shop.run())
    assert (message.status, shop.paid) == ("error", [])
    assert message.text.endswith(f"{outcome}. Note: Too dear")


def test_a_forged_resume_changes_nothing(shop: Shop, worker: FakeWorker) -> None:
    shop.start()
    for value in (True, "approve", {"decisions": [{"type": "approve"}]}):
        assert "__interrupt__" in shop.run(Command(resume=value))
    [key] = worker.requests
    assert (shop.paid, len(worker.received)) == ([], 4)
    worker.end(key)
    shop.run()
    assert shop.paid == [(key, 80)]


def test_a_subagent_uses_the_checkpointer_of_its_parent(worker: FakeWorker) -> None:
    shop = Shop(worker, is_async=False)
    shop.saver = shop.thread_id = None

    @tool(description="Lets another agent buy.")
    def delegate(total: int) -> str:
        return results(shop.start())[0].text

    parent: Any = create_agent(ScriptedModel(turns=[["delegate"]]), [delegate], checkpointer=InMemorySaver())
    config = {"configurable": {"thread_id": "parent"}}
    parent.invoke({"messages": ["Buy chairs"]}, config)
    [key] = worker.open_keys()
    worker.end(key)
    parent.invoke(None, config)
    assert (worker.states, shop.paid) == ({key: "parent"}, [(key, 80)])


def test_calls_of_one_turn_are_decided_apart_and_other_tools_just_run(shop: Shop, worker: FakeWorker) -> None:
    shop.turns = [["buy", "look", "buy"]]
    shop.start()
    first, second = worker.open_keys()
    worker.end(first)
    assert "__interrupt__" in shop.run()
    worker.end(second, "rejected")
    assert sorted(message.status for message in results(shop.run())) == ["error", "success", "success"]
    assert shop.paid == [(first, 80)]


@pytest.mark.parametrize("thread_id", [None, "thread-1"])
def test_an_agent_that_could_not_resume_asks_nobody(shop: Shop, worker: FakeWorker, thread_id: str | None) -> None:
    shop.saver, shop.thread_id = None, thread_id
    with pytest.raises(ConclaveError, match="checkpointer"):
        shop.start()
    assert (worker.received, shop.paid) == ([], [])
