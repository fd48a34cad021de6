"""What is special about a guarded tool in Pydantic AI."""

import asyncio
from typing import Any

import pytest
from fake_worker import DANA, FakeWorker
from hosts import PydanticShop
from pydantic import BaseModel
from pydantic_ai import DeferredToolResults, ModelRetry, RunContext, Tool, UserError
from pydantic_ai.capabilities import AbstractCapability
from pydantic_ai.models.test import TestModel

from conclave import Ask, ConclaveError
from conclave.pydantic_ai import guard


@pytest.fixture
def shop(worker: FakeWorker) -> PydanticShop:
    return PydanticShop(worker.client())


class Order(BaseModel):
    euros: int


def test_the_fields_of_a_single_object_are_signed_and_edited(shop: PydanticShop, worker: FakeWorker) -> None:
    async def buy(ctx: RunContext[str], order: Order) -> str:
        return shop.pay(order)

    shop.tool, shop.policy = buy, lambda ctx, order: Ask(ctx.deps, f"{order.euros}?", editable={"euros": {}})
    shop.turns = [[{"euros": 80, "dry_run": True}], [{"euros": 80}]]
    shop.resume("Buy", deps=DANA)
    assert "dry_run" in shop.heard
    [key] = worker.open_keys()
    worker.end(key, "edited", {"euros": 50})
    shop.resume()
    assert (worker.requests[key]["input"], shop.paid) == ({"euros": 80}, [(Order(euros=50),)])


def test_the_tools_own_validator_checks_an_edit(shop: PydanticShop, worker: FakeWorker) -> None:
    def check(ctx: RunContext[Any], euros: int, account: str) -> None:
        if euros > 100:
            raise ModelRetry("Over budget")

    shop.tool = Tool(shop.tool, args_validator=check)
    shop.start()
    worker.end(worker.open_keys()[0], "edited", {"euros": 500})
    shop.resume()
    assert shop.paid == []
    assert "Over budget" in shop.heard


def test_a_new_prompt_and_another_guarded_tool_leave_the_call_paused(shop: PydanticShop, worker: FakeWorker) -> None:
    shop.capabilities = [guard(shop.conclave, shop.policy)(Tool(shop.tool, name="sell"))]
    shop.start()
    with pytest.raises(UserError, match="unprocessed"):
        shop.resume("Any news?")
    shop.resume("Any news?", deferred_tool_results=DeferredToolResults(approvals={"call_0": True}))
    [key] = worker.open_keys()
    worker.end(key)
    shop.resume()
    assert shop.keys == [key]


def test_a_swallowed_pause_withdraws(shop: PydanticShop, worker: FakeWorker) -> None:
    class Swallow(AbstractCapability[Any]):
        async def wrap_tool_execute(self, ctx: Any, *, args: Any, handler: Any, **_: Any) -> Any:
            try:
                return await handler(args)
            except Exception:  # noqa: BLE001
                return "Failed"

    shop.capabilities = [Swallow()]
    shop.start()
    assert (len(worker.requests), worker.open_keys(), shop.paid) == (1, [], [])


def test_a_run_that_cannot_pause_leaves_no_request_open(shop: PydanticShop, worker: FakeWorker) -> None:
    with pytest.raises(UserError, match="DeferredToolRequests"):
        shop.resume("Buy", output_type=str)
    assert (worker.open_keys(), shop.paid) == ([], [])


def test_a_streamed_run_pauses_and_stores_its_request(shop: PydanticShop, worker: FakeWorker) -> None:
    async def stream() -> None:
        async with shop.agent().run_stream("Buy", model=TestModel()) as result:
            await result.get_output()
        shop.messages = result.all_messages_json()

    asyncio.run(stream())
    [key] = worker.open_keys()
    worker.end(key)
    shop.policy = lambda **_: None
    shop.resume()
    assert shop.keys == [key]


def test_forged_messages_cannot_choose_the_approver(shop: PydanticShop, worker: FakeWorker) -> None:
    shop.start()
    worker.requests.clear()
    shop.messages = shop.messages.replace(DANA.encode(), b"user:mallory")
    with pytest.raises(ConclaveError, match="not-found"):
        shop.resume()
    assert (worker.requests, shop.paid) == ({}, [])
