"""Runs the blocks of `python.md`. The first runs in `tests/release`, and the recipes in `test_recipes.py`."""

import json
import logging

import httpx
import pytest
from fake_worker import DANA, FakeWorker
from guide import Sample
from test_callback import signed
from test_client import ROW


def test_the_callback_pays_only_after_the_approval(worker: FakeWorker) -> None:
    sample = Sample("callback", worker.client())
    sample.names["refund"]("7")
    [(key, state)] = worker.states.items()
    body = json.dumps({"key": key, "state": state}).encode()
    sample.names["on_callback"](signed(body), body)
    worker.end(key)
    sample.names["on_callback"](signed(body), body)
    assert sample.paid == [("7", key)]


def test_the_list_prints_each_addressee(worker: FakeWorker, capsys: pytest.CaptureFixture[str]) -> None:
    worker.faults = [httpx.Response(200, json={"approvals": [ROW], "next": None})]
    Sample("arrived", worker.client())
    assert capsys.readouterr().out == f"a user:ben waiting away\na {DANA} decided None\n"


def test_the_logging_block_turns_on_the_debug_lines(worker: FakeWorker, caplog: pytest.LogCaptureFixture) -> None:
    # This restores the logger's level afterwards.
    with caplog.at_level(logging.NOTSET, "conclave"):
        Sample("logging", worker.client())
        worker.client().submit_approval(DANA, key="order-7", text="Buy?")
    assert "approval open key=order-7" in caplog.text
