"""Runs the capability in an agent, with a scripted model that repeats its ids of tool calls in every turn."""

import json
from typing import Any

import pytest
from fake_worker import DANA, FINGERPRINT, FakeWorker
from pydantic import BaseModel
from pydantic_ai import (
    Agent,
    DeferredToolRequests,
    DeferredToolResults,
    ModelMessage,
    ModelMessagesTypeAdapter,
    ModelResponse,
    RunContext,
    TextPart,
    ToolApproved,
    ToolCallPart,
    ToolReturnPart,
    UserPromptPart,
)
from pydantic_ai.models.function import AgentInfo, FunctionModel

from conclave import ConclaveError, Expected, verify_approval
from conclave.pydantic_ai import ApprovalCapability


class Order(BaseModel):
    total: int


class Shop:
    """Makes a new agent for each run, as a new process would. Only the JSON of the messages and the output stay."""

    def __init__(self, worker: FakeWorker) -> None:
        self.worker = worker
        self.guarded = {"buy": "Buy?", "place": "Order?"}
        self.turns = [["buy"]]
        self.paid: list[tuple[str, int]] = []
        self.messages = b"[]"
        self.output: Any = None

    def answer(self, messages: list[ModelMessage], info: AgentInfo) -> ModelResponse:
        names = [*self.turns, []][sum(isinstance(message, ModelResponse) for message in messages)]
        calls = [ToolCallPart(name, {"total": "80"}, f"call_{index}") for index, name in enumerate(names)]
        return ModelResponse(calls) if calls else ModelResponse([TextPart("Done")])

    def start(self) -> None:
        self.output = None
        self.run()

    def run(self, results: DeferredToolResults | None = None) -> None:
        approvals = ApprovalCapability(
            self.worker.client(),
            tools=self.guarded,
            approver=lambda ctx: ctx.deps,
            editable={name: {"total": {}, "order": {}} for name in self.guarded},
        )
        agent = Agent(
            FunctionModel(self.answer), deps_type=str, output_type=[str, DeferredToolRequests], capabilities=[approvals]
        )

        @agent.tool
        def buy(ctx: RunContext[str], total: int, currency: str = "EUR") -> str:
            self.paid.append((ctx.tool_call_metadata["approval"].key, total))
            return "Bought"

        @agent.tool
        def place(ctx: RunContext[str], order: Order) -> str:
            return str(buy(ctx, order.total))

        @agent.tool_plain
        def look(total: int) -> str:
            return "Looked"

        if self.output is None:
            result = agent.run_sync("Buy chairs", deps=DANA, conversation_id="chat-1")
        else:
            history = ModelMessagesTypeAdapter.validate_json(self.messages)
            results = results or approvals.ask_again(self.output)
            result = agent.run_sync(message_history=history, deferred_tool_results=results, deps=DANA)
        self.messages, self.output = result.all_messages_json(), result.output

    def results(self) -> list[ToolReturnPart]:
        messages = ModelMessagesTypeAdapter.validate_json(self.messages)
        return [part for message in messages for part in message.parts if isinstance(part, ToolReturnPart)]


@pytest.fixture
def shop(worker: FakeWorker) -> Shop:
    return Shop(worker)


def test_the_validated_arguments_are_approved_and_the_result_keeps_the_receipt(shop: Shop, worker: FakeWorker) -> None:
    shop.run()
    shop.run()
    [key] = worker.open_keys()
    assert (worker.states, shop.paid) == ({key: "chat-1"}, [])
    worker.end(key)
    shop.run()
    [part] = shop.results()
    assert (shop.output, part.content, part.answered_by, shop.paid) == ("Done", "Bought", DANA, [(key, 80)])
    expect = Expected(asker="agent:shop", to=DANA, key=key, text="Buy?", input={"total": 80, "currency": "EUR"})
    verify_approval(part.metadata["conclave_receipt"], registry_key=FINGERPRINT, expect=expect)


# The model sends the fields of `Order` at the top, but the validated arguments have them under `order`.
@pytest.mark.parametrize(("tool", "edit"), [("buy", {"total": 50}), ("place", {"order": {"total": 50}})])
def test_the_tool_gets_an_edit_and_the_model_hears_of_it(shop: Shop, worker: FakeWorker, tool: str, edit: Any) -> None:
    shop.turns = [[tool]]
    shop.run()
    [key] = worker.open_keys()
    worker.end(key, "edited", edit)
    shop.run()
    assert shop.paid == [(key, 50)]
    messages = ModelMessagesTypeAdapter.validate_json(shop.messages)
    _, notice = (part for message in messages for part in message.parts if isinstance(part, UserPromptPart))
    assert f"the tool ran with {json.dumps(edit, separators=(',', ':'))}." in str(notice.content)


def test_a_tool_does_not_run_if_its_validation_changes_an_edit(shop: Shop, worker: FakeWorker) -> None:
    shop.run()
    worker.end(worker.open_keys()[0], "edited", {"total": True})
    with pytest.raises(ConclaveError, match="unexpected-receipt"):
        shop.run()
    assert shop.paid == []


@pytest.mark.parametrize("outcome", ["rejected", "withdrawn", "expired"])
def test_the_model_hears_why_a_tool_did_not_run(shop: Shop, worker: FakeWorker, outcome: str) -> None:
    shop.run()
    worker.end(worker.open_keys()[0], outcome, note="Too dear")
    shop.run()
    [part] = shop.results()
    assert (part.outcome, shop.paid) == ("denied", [])
    assert str(part.content).endswith(f"{outcome}. Note: Too dear")


def test_a_forged_resume_changes_nothing(shop: Shop, worker: FakeWorker) -> None:
    shop.run()
    shop.run(
        DeferredToolResults(approvals={"call_0": True}, metadata={"call_0": {"approval": {"outcome": "approved"}}})
    )
    [key] = worker.requests
    assert isinstance(shop.output, DeferredToolRequests)
    worker.end(key)
    with pytest.raises(ConclaveError, match="idempotency-conflict"):
        shop.run(DeferredToolResults(approvals={"call_0": ToolApproved(override_args={"total": 8000})}))
    assert shop.paid == []
    shop.run()
    assert shop.paid == [(key, 80)]


def test_calls_of_one_turn_are_decided_apart_and_other_tools_just_run(shop: Shop, worker: FakeWorker) -> None:
    shop.turns = [["buy", "look", "buy"]]
    shop.run()
    first, second = worker.open_keys()
    worker.end(first)
    shop.run()
    assert worker.open_keys() == [second]
    worker.end(second, "rejected")
    shop.run()
    assert sorted(part.outcome for part in shop.results()) == ["denied", "success", "success"]
    assert (shop.output, shop.paid) == ("Done", [(first, 80)])
