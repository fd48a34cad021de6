"""Runs the blocks of `docs/python.md`. Its first block runs against the real Worker, in `tests/release`."""

import json
import logging
import re
from pathlib import Path
from typing import Any

import httpx
import pytest
from fake_worker import DANA, FakeWorker
from hosts import PydanticShop, ScriptedModel, Shop
from langgraph.checkpoint.memory import InMemorySaver
from pydantic_ai.models.function import FunctionModel
from test_callback import signed
from test_client import ROW

GUIDE = (Path(__file__).parents[3] / "docs/python.md").read_text(encoding="utf-8")


class Sample:
    """Blocks that have run, with the names that the guide leaves to its reader."""

    def __init__(self, labels: str, worker: FakeWorker, **names: Any) -> None:
        def pay(*order: object, idempotency_key: str) -> None:
            self.paid.append(idempotency_key)

        self.paid: list[object] = []
        self.names: dict[str, Any] = names | {"conclave": worker.client(), "pay": pay}
        for label in labels.split():
            [code] = re.findall(f"^```python {label}\n(.*?)^```", GUIDE, re.DOTALL | re.MULTILINE)
            exec(code, self.names)


def test_the_callback_pays_only_after_the_approval(worker: FakeWorker) -> None:
    sample = Sample("callback", worker)
    sample.names["refund"]("7")
    [(key, state)] = worker.states.items()
    body = json.dumps({"key": key, "state": state}).encode()
    sample.names["on_callback"](signed(body), body)
    worker.end(key)
    sample.names["on_callback"](signed(body), body)
    assert sample.paid == [key]


@pytest.mark.parametrize("message_first", [False, True])
def test_the_langchain_agent_resumes(worker: FakeWorker, message_first: bool) -> None:
    script = Shop(worker.client())
    script.turns = [[{"euros": 100}], [{"euros": 101}]]
    sample = Sample("policy langchain", worker, model=ScriptedModel(shop=script), saver=InMemorySaver())
    sample.names["start"]("thread-1", "Buy")
    [(key, state)] = worker.states.items()
    assert sample.names["start"](state, "Any news?") is None
    worker.end(key)
    if message_first:
        assert sample.names["start"](state, "Any news?")["messages"][-2].text == "Any news?"
    sample.names["resume"](state)
    assert sample.paid == [None, key]


def test_the_pydantic_agent_resumes(worker: FakeWorker) -> None:
    script = PydanticShop(worker.client())
    script.turns = [[{"euros": 101}]]
    sample = Sample("policy pydantic", worker, model=FunctionModel(script.answer))
    stopped = sample.names["agent"].run_sync("Buy")
    worker.end(key := stopped.output.metadata["call_0"]["conclave_key"])
    sample.names["resume"](stopped.all_messages())
    assert sample.paid == [key]


def test_the_list_prints_each_addressee(worker: FakeWorker, capsys: pytest.CaptureFixture[str]) -> None:
    worker.faults = [httpx.Response(200, json={"approvals": [ROW], "next": None})]
    Sample("arrived", worker)
    assert capsys.readouterr().out == f"a user:ben waiting away\na {DANA} decided None\n"


def test_the_logging_block_turns_on_the_debug_lines(worker: FakeWorker, caplog: pytest.LogCaptureFixture) -> None:
    # This restores the logger's level afterwards.
    with caplog.at_level(logging.NOTSET, "conclave"):
        Sample("logging", worker)
        worker.client().submit_approval(DANA, key="order-7", text="Buy?")
    assert "approval open key=order-7" in caplog.text
