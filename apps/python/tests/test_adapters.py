"""The tests that are the same for both adapters. Each adapter's own file has its `Shop`."""

import logging
from typing import TypeAlias

import pytest
from fake_worker import FakeWorker
from test_langchain import Shop as LangChainShop
from test_pydantic_ai import Shop as PydanticShop

from conclave import ConclaveError

Shop: TypeAlias = LangChainShop | PydanticShop


@pytest.fixture(params=["langchain", "langchain-async", "pydantic-ai"])
def shop(request: pytest.FixtureRequest, worker: FakeWorker) -> Shop:
    if request.param == "pydantic-ai":
        return PydanticShop(worker)
    return LangChainShop(worker, is_async=request.param == "langchain-async")


def test_a_misspelt_name_lets_no_tool_run_unasked(shop: Shop) -> None:
    shop.guarded = {"Buy": "Buy?"}
    with pytest.raises(ConclaveError, match="names Buy, but"):
        shop.start()
    assert shop.paid == []


def test_three_equal_calls_with_one_id_are_three_requests(shop: Shop, worker: FakeWorker) -> None:
    shop.turns = [["buy"]] * 3
    shop.start()
    for count in range(3):
        [key] = worker.open_keys()
        assert len(shop.paid) == count
        worker.end(key)
        shop.run()
    assert [key for key, _ in shop.paid] == list(worker.requests)


def test_the_pause_and_the_resume_are_logged(shop: Shop, worker: FakeWorker, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.DEBUG, "conclave")
    shop.start()
    [key] = worker.open_keys()
    worker.end(key, "edited", {"total": 50}, note="Too dear")
    shop.run()
    assert [line for line in caplog.messages if line.startswith("tool")] == [
        f"tool call paused key={key} tool=buy",
        f"tool call resumed key={key} tool=buy outcome=edited",
    ]
    assert [content for content in ("Buy?", "total", "Too dear") if content in caplog.text] == []
