"""What a guarded tool does in every framework."""

import json
import logging
import threading
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any
from uuid import UUID, uuid4

import httpx
import pytest
from fake_worker import DANA, FINGERPRINT, FakeWorker, receipt_of
from hosts import HOSTS, Host, open_shop
from pydantic import AfterValidator, BaseModel, Field, SecretStr

from conclave import Ask, ConclaveError, Expected, verify_approval
from conclave._guard.call import Gate

in_every_host = pytest.mark.parametrize("shop", HOSTS, indirect=True)
WithFee = Annotated[int, AfterValidator(lambda euros: euros + 1)]


@pytest.fixture(params=["create_agent", "pydantic_ai"])
def shop(request: pytest.FixtureRequest, worker: FakeWorker) -> Host:
    return open_shop(request.param, worker.client())


def asked(shop: Host, worker: FakeWorker) -> str:
    shop.start()
    [key] = worker.open_keys()
    return key


@in_every_host
def test_the_person_signs_what_the_tool_gets_and_no_resume_approves(shop: Host, worker: FakeWorker) -> None:
    shop.turns = [[{"euros": "80"}]]
    key = asked(shop, worker)
    shop.resume()
    shop.forge()
    assert (worker.states, worker.open_keys(), shop.paid) == ({key: "chat-1"}, [key], [])
    worker.end(key)
    shop.forge()
    shop.resume()
    assert (shop.paid, shop.keys) == ([(80, "company")], [key])
    expect = Expected(asker="agent:shop", to=DANA, key=key, text="Buy?", input={"euros": 80, "account": "company"})
    verify_approval(shop.receipts[0], registry_key=FINGERPRINT, expect=expect)


@in_every_host
def test_a_run_that_continues_without_the_call_withdraws_it(shop: Host, worker: FakeWorker) -> None:
    asked(shop, worker)
    shop.move_on()
    assert (worker.open_keys(), shop.paid) == ([], [])


@in_every_host
def test_equal_calls_are_decided_apart_and_each_runs_once(shop: Host, worker: FakeWorker) -> None:
    shop.turns = [[{"euros": 80}] * 2, [{"euros": 80}]]
    shop.start()
    approved = []
    for _ in range(3):
        approved.append(worker.open_keys()[0])
        worker.end(approved[-1])
        shop.resume()
    assert (sorted(map(str, shop.keys)), worker.open_keys()) == (sorted(approved), [])


@in_every_host
def test_a_deploy_changes_nothing_that_was_asked(shop: Host, worker: FakeWorker) -> None:
    def buy(euros: int, account: str = "private", express: bool = False) -> str:
        """Buys."""
        return shop.pay(euros, account, express)

    key = asked(shop, worker)
    shop.tool, shop.policy = buy, lambda **_: None
    shop.resume()
    assert shop.paid == []
    shop.policy = lambda **_: Ask("user:ben", "Another text?")
    worker.end(key)
    shop.resume()
    assert shop.paid == [(80, "company", False)]


@pytest.mark.parametrize("shop", ["pydantic_ai"], indirect=True)
def test_a_resume_that_cannot_ask_again_tells_the_model_of_a_lost_request(shop: Host, worker: FakeWorker) -> None:
    asked(shop, worker)
    worker.faults = [httpx.Response(200, json={"status": "lost"})]
    shop.resume()
    assert shop.paid == []
    assert "is lost" in shop.heard


def test_the_policy_chooses_the_request_or_none(shop: Host, worker: FakeWorker) -> None:
    team, hour = ["user:ann", "user:ben", DANA], timedelta(hours=1)
    shop.policy = lambda euros, **_: Ask(team, f"{euros}?", need=2, expires_in=hour) if euros > 100 else None
    shop.turns = [[{"euros": "100"}], [{"euros": "101"}]]
    before = datetime.now().replace(microsecond=0)
    shop.start()
    [sent] = [json.loads(request.content) for request in worker.received]
    assert (shop.keys, sent["to"], sent["need"], sent["text"]) == ([None], team, 2, "101?")
    assert before <= datetime.fromtimestamp(sent["expiresAt"] // 1000) - hour <= datetime.now() + timedelta(seconds=1)


def test_the_policy_names_who_caused_the_request(shop: Host, worker: FakeWorker) -> None:
    shop.policy = lambda **_: Ask(DANA, "Buy?", caused_by="user:kim")
    asked(shop, worker)
    assert json.loads(worker.received[0].content)["causedBy"] == "user:kim"


def test_a_policy_that_returns_false_permits_nothing(shop: Host) -> None:
    shop.policy = lambda **_: False
    with pytest.raises(TypeError, match="must return an `Ask`"):
        shop.start()
    assert shop.paid == []


class Item(BaseModel):
    price: WithFee
    weight: Decimal = Field(alias="kg")
    coupon: str = Field(default="none", exclude=True)
    id: UUID = Field(default_factory=uuid4)


def test_an_edit_keeps_random_defaults_aliases_and_the_results_of_validators(shop: Host, worker: FakeWorker) -> None:
    def buy(euros: int, items: list[Item], order: Annotated[UUID, Field(default_factory=uuid4)]) -> str:
        """Buys."""
        return shop.pay(euros, items[0], order)

    shop.tool, shop.turns = buy, [[{"euros": 80, "items": [{"price": 10, "kg": "1.50"}]}]]
    key = asked(shop, worker)
    worker.end(key, "edited", {"euros": 50})
    shop.resume()
    [(euros, item, order)] = shop.paid
    assert (euros, item.price, item.weight) == (50, 11, Decimal("1.50"))
    signed_item = {"price": 11, "weight": "1.50", "coupon": "none", "id": str(item.id)}
    assert worker.requests[key]["input"] == {"euros": 80, "items": [signed_item], "order": str(order)}
    assert 'the tool ran with {"euros":50}.' in shop.heard


@pytest.mark.parametrize("edit", [True, "many"])
def test_an_edit_that_validation_changes_or_refuses_does_not_run(shop: Host, worker: FakeWorker, edit: Any) -> None:
    worker.end(asked(shop, worker), "edited", {"euros": edit})
    shop.resume()
    assert shop.paid == []
    assert "does not accept the approved values" in shop.heard


@dataclass
class Box:
    size: int


class Labels(BaseModel, extra="allow"):
    pass


@pytest.mark.parametrize(
    "unknown",
    [{"dry_run": True}, {"items": [{"price": 1, "kg": 1, "dry_run": True}]}, {"items": [{"size": 1, "dry_run": True}]}],
)
def test_the_model_hears_of_an_argument_that_the_tool_lacks(shop: Host, worker: FakeWorker, unknown: Any) -> None:
    def buy(items: list[Item | Box], labels: Labels) -> str:
        """Buys."""
        return shop.pay(labels.model_extra)

    known = {"items": [{"size": 1}, {"price": 1, "kg": 1}], "labels": {"any": 1}}
    shop.tool, shop.policy, shop.turns = buy, lambda **_: None, [[known | unknown], [known]]
    shop.start()
    assert shop.paid == [({"any": 1},)]
    assert "dry_run" in shop.heard


def test_an_edit_adds_no_keyword_argument(shop: Host, worker: FakeWorker) -> None:
    def buy(euros: int, **kwargs: Any) -> str:
        """Buys."""
        return shop.pay(euros, kwargs)

    shop.tool = buy
    worker.end(asked(shop, worker), "edited", {"euros": 50})
    shop.resume()
    assert shop.paid == [(50, {})]


def test_an_edit_does_not_change_the_class_of_another_argument(shop: Host, worker: FakeWorker) -> None:
    class Bag(BaseModel):
        size: int = Field(alias="litres")

    def buy(euros: int, item: Box | Bag) -> str:
        """Buys."""
        return shop.pay(item)

    shop.tool, shop.turns = buy, [[{"euros": 80, "item": {"litres": 1}}]]
    worker.end(asked(shop, worker), "edited", {"euros": 50})
    shop.resume()
    assert shop.paid == []
    assert "`arguments.item`" in shop.heard


@pytest.mark.parametrize("shop", ["create_agent", "create_agent-async", "deep_agent", "pydantic_ai"], indirect=True)
def test_a_failed_run_withdraws_what_it_asked(shop: Host, worker: FakeWorker) -> None:
    sent, answer = threading.Event(), worker.transport.handler

    def handle(request: httpx.Request) -> Any:
        response = answer(request)
        sent.set()
        return response

    def policy(euros: int, account: str) -> Ask:
        if euros == 0 and sent.wait(60):
            raise ZeroDivisionError
        return Ask(DANA, "Buy?")

    worker.transport.handler, shop.policy, shop.turns = handle, policy, [[{"euros": 80}, {"euros": 0}]]
    with pytest.raises(ZeroDivisionError):
        shop.start()
    assert (len(worker.requests), worker.open_keys()) == (1, [])


Salted = Annotated[str, AfterValidator(lambda text: f"{text}{uuid4()}")]


@pytest.mark.parametrize(("kind", "value"), [(int, 2**53), (float, "nan"), (SecretStr, "x"), (Salted, "x"), (int, "x")])
def test_the_model_hears_what_cannot_be_asked(shop: Host, worker: FakeWorker, kind: Any, value: Any) -> None:
    def buy(euros: kind) -> str:
        """Buys."""
        return shop.pay(euros)

    shop.tool, shop.turns = buy, [[{"euros": value}]]
    shop.start()
    assert (worker.received, shop.paid) == ([], [])
    assert "euros" in shop.heard


def test_the_model_hears_that_a_request_is_too_large(shop: Host, worker: FakeWorker) -> None:
    worker.faults = [httpx.Response(413, json={"code": "too-large", "message": "Too long.", "retryable": False})]
    shop.start()
    assert "Too long." in shop.heard


@pytest.mark.parametrize("outcome", ["rejected", "withdrawn", "expired"])
def test_the_model_hears_why_a_tool_did_not_run(shop: Host, worker: FakeWorker, outcome: str) -> None:
    worker.end(asked(shop, worker), outcome, note="Too dear")
    shop.resume()
    assert shop.paid == []
    assert f"{outcome}. Note: Too dear" in shop.heard


@pytest.mark.parametrize("lie", [{"to": ["user:mallory"]}, {"input": {"euros": 8000}}])
def test_a_lying_server_approves_nothing_and_the_run_can_resume(shop: Host, worker: FakeWorker, lie: Any) -> None:
    key = asked(shop, worker)
    worker.faults = [httpx.Response(200, json={"receipt": receipt_of(worker.requests[key] | lie, "approved")})]
    with pytest.raises(ConclaveError, match="unexpected-receipt"):
        shop.resume()
    assert (shop.paid, worker.open_keys()) == ([], [key])
    worker.end(key)
    shop.resume()
    assert shop.keys == [key]


def test_an_abandoned_approval_is_reported(shop: Host, worker: FakeWorker, caplog: pytest.LogCaptureFixture) -> None:
    worker.end(key := asked(shop, worker))
    shop.move_on()
    assert caplog.messages == [f"approved tool call did not run key={key} reason=abandoned"]


def test_the_pause_and_the_resume_are_logged(shop: Host, worker: FakeWorker, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.DEBUG, "conclave")
    worker.end(key := asked(shop, worker), "edited", {"euros": 50}, note="Too dear")
    shop.resume()
    assert [line for line in caplog.messages if "tool call" in line] == [
        f"tool call paused key={key} tool=buy",
        f"tool call resumed key={key} tool=buy outcome=edited",
    ]
    assert [content for content in ("Buy?", "euros", "Too dear") if content in caplog.text] == []


def test_a_call_that_outlives_its_run_sends_no_request() -> None:
    gate, sent = Gate(), list[str]()
    gate.send(lambda: sent.append("in the run"))
    gate.close()
    gate.send(lambda: sent.append("after the run"))
    assert sent == ["in the run"]
