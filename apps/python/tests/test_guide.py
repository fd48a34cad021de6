"""Runs the blocks of `docs/python.md`. Its first block runs against the real Worker, in `tests/release`."""

import json
import logging
import re
from pathlib import Path
from typing import Any

import pytest
from fake_worker import DANA, FakeWorker
from langgraph.checkpoint.memory import InMemorySaver
from pydantic_ai.models.test import TestModel
from test_callback import signed
from test_langchain import ScriptedModel

GUIDE = (Path(__file__).parents[3] / "docs/python.md").read_text(encoding="utf-8")


class Sample:
    """A block that has run, with the names that the guide leaves to its reader."""

    def __init__(self, label: str, worker: FakeWorker, **names: Any) -> None:
        def buy(total: int) -> str:
            """Buys."""
            self.paid.append(total)
            return "Bought"

        def pay(order: str, idempotency_key: str) -> None:
            self.paid.append(idempotency_key)

        self.paid: list[object] = []
        self.names: dict[str, Any] = names | {"conclave": worker.client(), "buy": buy, "pay": pay}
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


def test_the_langchain_agent_resumes(worker: FakeWorker) -> None:
    sample = Sample("langchain", worker, model=ScriptedModel(turns=[["buy"]]), saver=InMemorySaver())
    sample.names["start"]("thread-1", "Buy chairs")
    [(key, state)] = worker.states.items()
    worker.end(key)
    sample.names["resume"](state)
    assert sample.paid == [80]


def test_the_pydantic_agent_resumes(worker: FakeWorker) -> None:
    sample = Sample("pydantic", worker, model=TestModel())
    stopped = sample.names["agent"].run_sync("Buy chairs")
    worker.end(worker.open_keys()[0])
    sample.names["resume"](stopped.all_messages(), stopped.output)
    assert len(sample.paid) == 1


def test_the_logging_block_turns_on_the_debug_lines(worker: FakeWorker, caplog: pytest.LogCaptureFixture) -> None:
    # This restores the logger's level afterwards.
    with caplog.at_level(logging.NOTSET, "conclave"):
        Sample("logging", worker)
        worker.client().submit_approval(DANA, key="order-7", text="Buy?")
    assert "approval open key=order-7" in caplog.text
