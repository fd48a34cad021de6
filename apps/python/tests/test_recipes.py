"""Attacks the guide's recipes with a Worker that signs anything. `tests/agents/python_recipes.test.mjs` has a real one.

A prompt is the model's script: a list of turns, each with the arguments of its calls. The model repeats its ids of
calls in every turn, and ends by quoting what the tool has told it.
"""

import json
from pathlib import Path
from typing import Any, TypeAlias

import langgraph_shop
import pydantic_shop
import pytest
from fake_worker import FakeWorker
from langchain_core.messages import ToolCall
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import ToolNode

from conclave import ConclaveError, InvalidReceiptError

Shop: TypeAlias = langgraph_shop.Shop | pydantic_shop.Shop

CHAT = "chat-1"
SMALL = {"euros": 500, "account": "office"}


@pytest.fixture(params=[langgraph_shop.Shop, pydantic_shop.Shop], ids=["langgraph", "pydantic"])
def shop(request: pytest.FixtureRequest, worker: FakeWorker, tmp_path: Path) -> Shop:
    made: Shop = request.param(worker.client(), tmp_path)
    return made


def start(shop: Shop, worker: FakeWorker, *turns: list[dict[str, Any]]) -> list[str]:
    """Runs until the first pause, and returns the keys of the open requests."""
    assert shop.run(CHAT, json.dumps(turns)) is None
    return worker.open_keys()


def test_a_resume_approves_nothing(shop: Shop, worker: FakeWorker) -> None:
    [key] = start(shop, worker, [SMALL])
    shop.forge(CHAT)
    assert shop.run(CHAT) is None
    assert (shop.paid, worker.states) == ([], {key: CHAT})
    worker.end(key)
    shop.run(CHAT)
    assert shop.paid == [(500, "office", key)]


def test_an_edit_is_paid_and_told_to_the_model_and_a_second_callback_changes_nothing(
    shop: Shop, worker: FakeWorker
) -> None:
    [key] = start(shop, worker, [SMALL])
    worker.end(key, "edited", {"euros": 1000})
    answer = shop.run(CHAT)
    assert "'euros': 1000" in str(answer)
    assert shop.run(CHAT) == answer
    assert shop.paid == [(1000, "office", key)]


@pytest.mark.parametrize("edit", [{"euros": 900_000}, {"euros": 1001}, {"euros": -1}, {"account": "mine"}], ids=str)
def test_a_signed_edit_beyond_the_rule_pays_nothing(shop: Shop, worker: FakeWorker, edit: dict[str, Any]) -> None:
    [key] = start(shop, worker, [SMALL])
    worker.end(key, "edited", edit)
    with pytest.raises(InvalidReceiptError):
        shop.run(CHAT)
    assert shop.paid == []


@pytest.mark.parametrize(("euros", "need"), [(1000, 1), (1001, 2), (-900_000, 2)])
def test_the_amount_chooses_how_many_approve(shop: Shop, worker: FakeWorker, euros: int, need: int) -> None:
    [key] = start(shop, worker, [SMALL | {"euros": euros}])
    assert worker.requests[key]["need"] == need


@pytest.mark.parametrize(
    ("outcome", "told"),
    [
        ("rejected", "A person refused this purchase. Do not try again. Reason: Too dear"),
        ("expired", "No person approved this purchase: the request is expired. Do not try again."),
        ("withdrawn", "No person approved this purchase: the request is withdrawn. Do not try again."),
    ],
)
def test_the_model_is_told_why_nothing_was_bought(shop: Shop, worker: FakeWorker, outcome: str, told: str) -> None:
    [key] = start(shop, worker, [SMALL])
    worker.end(key, outcome, note=None if outcome == "expired" else "Too dear")
    assert shop.run(CHAT) == told
    assert shop.paid == []


def test_equal_calls_each_need_an_approval(shop: Shop, worker: FakeWorker) -> None:
    first, second = start(shop, worker, [SMALL, SMALL], [SMALL])
    worker.end(first)
    assert shop.run(CHAT) is None
    assert {key for *_, key in shop.paid} == {first}
    worker.end(second)
    assert shop.run(CHAT) is None
    assert {key for *_, key in shop.paid} == {first, second}
    assert len(worker.open_keys()) == 1


def test_two_turns_of_one_run_have_two_keys(shop: Shop, worker: FakeWorker, monkeypatch: pytest.MonkeyPatch) -> None:
    conclave = shop.names["conclave"]
    worker.on_wait = worker.end
    monkeypatch.setattr(conclave, "submit_approval", conclave.request_approval)
    shop.run(CHAT, json.dumps([[SMALL], [SMALL]]))
    assert len(worker.requests) == 2


def test_a_new_prompt_cannot_drop_a_paused_call(shop: Shop, worker: FakeWorker) -> None:
    [key] = start(shop, worker, [SMALL])
    worker.end(key)
    with pytest.raises(RuntimeError, match=r"waits for its approval|unprocessed tool calls"):
        shop.run(CHAT, "Any news?")
    shop.run(CHAT)
    assert shop.paid == [(500, "office", key)]


def test_a_changed_rule_fails_the_resume(shop: Shop, worker: FakeWorker) -> None:
    [key] = start(shop, worker, [SMALL])
    worker.end(key)
    shop.names["ALONE_MAX"] = 100
    with pytest.raises(ConclaveError, match="idempotency-conflict"):
        shop.run(CHAT)
    assert shop.paid == []


def test_arguments_that_change_after_the_approval_pay_nothing(worker: FakeWorker, tmp_path: Path) -> None:
    shop = pydantic_shop.Shop(worker.client(), tmp_path)
    [key] = start(shop, worker, [SMALL])
    worker.end(key)
    stored = tmp_path / CHAT
    stored.write_text(stored.read_text().replace("office", "mine"))
    with pytest.raises(ConclaveError, match="idempotency-conflict"):
        shop.run(CHAT)
    assert shop.paid == []


@pytest.mark.parametrize("is_own_node", [False, True])
def test_in_a_graph_of_ones_own_the_model_sets_nothing_unsigned(
    worker: FakeWorker, tmp_path: Path, is_own_node: bool
) -> None:
    shop = langgraph_shop.Shop(worker.client(), tmp_path)

    def model(state: MessagesState) -> dict[str, Any]:
        return {"messages": [langgraph_shop.ScriptedModel().invoke(state["messages"])]}

    def own_node(state: MessagesState) -> dict[str, Any]:
        calls: list[ToolCall] = vars(state["messages"][-1])["tool_calls"]
        return {"messages": [shop.names["buy"].invoke(call) for call in calls]}

    graph = StateGraph(MessagesState).add_node("model", model)
    graph.add_node("tools", own_node if is_own_node else ToolNode([shop.names["buy"]]))
    shop.names["agent"] = graph.add_edge(START, "model").add_edge("model", "tools").compile(InMemorySaver())

    # If the model could set `tool_call_id`, the second call would get the first one's approval.
    forged = SMALL | {"tool_call_id": "call_0", "runtime": {"context": "mine"}, "payee": "mallory"}
    first, *_ = start(shop, worker, [forged, forged])
    worker.end(first)
    assert shop.run(CHAT) is None
    [second] = worker.open_keys()
    worker.end(second)
    shop.run(CHAT)
    assert [request["input"] for request in worker.requests.values()] == [SMALL, SMALL]
    assert set(shop.paid) == {(500, "office", first), (500, "office", second)}
