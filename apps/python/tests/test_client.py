"""Every test that takes `conclave` runs with both clients."""

import asyncio
import inspect
import time
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, cast

import httpx
import pytest
from fake_worker import DANA, SECRET, SETTINGS, FakeWorker, read_request, receipt_of

from conclave import AddresseeState, AsyncConclave, Conclave, ConclaveError, File, InvalidReceiptError
from conclave._attempt import Attempt

ORDER: dict[str, Any] = {"key": "order-7", "text": "Buy?"}
ROW: dict[str, Any] = {
    "key": "a",
    "status": "open",
    "to": ["user:ben", DANA],
    "need": 2,
    "text": "Buy?",
    "input": {"euros": 80},
    "askedAt": 1500,
    "expiresAt": 2000,
    "addressees": [
        {"address": "user:ben", "state": "waiting", "reason": "away"},
        {"address": DANA, "state": "decided"},
    ],
    "decisions": [{"by": DANA, "verdict": "approve", "edit": None, "note": "Fine", "at": 1750}],
}


class Blocking:
    """Gives an `AsyncConclave` the methods of a `Conclave`."""

    def __init__(self, client: AsyncConclave) -> None:
        self._client = client

    def __getattr__(self, name: str) -> Any:
        async def call(*args: Any, **kwargs: Any) -> Any:
            result = getattr(self._client, name)(*args, **kwargs)
            return [row async for row in result] if inspect.isasyncgen(result) else await result

        return lambda *args, **kwargs: asyncio.run(call(*args, **kwargs))


@pytest.fixture(params=["sync", "async"])
def conclave(request: pytest.FixtureRequest, worker: FakeWorker) -> Conclave:
    if request.param == "sync":
        return worker.client()
    return cast(
        Conclave, Blocking(AsyncConclave(**SETTINGS, http_client=httpx.AsyncClient(transport=worker.transport)))
    )


@pytest.fixture(autouse=True)
def pauses(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """Replaces the clock by the sum of all pauses, so that nothing sleeps."""
    taken: list[float] = []

    async def sleep(seconds: float) -> None:
        taken.append(seconds)

    monkeypatch.setattr(time, "sleep", taken.append)
    monkeypatch.setattr(asyncio, "sleep", sleep)
    monkeypatch.setattr(time, "monotonic", lambda: sum(taken))
    # The sync client waits for its thread by the real clock. test_connections.py tests that limit.
    monkeypatch.setattr("conclave._client.Attempt", lambda request, _: Attempt(request, limit_seconds=300))
    return taken


def ok(**fields: Any) -> httpx.Response:
    return httpx.Response(200, json=fields)


def refusal(status: int, code: str, retryable: bool = False) -> httpx.Response:
    return httpx.Response(status, json={"code": code, "message": "No.", "retryable": retryable})


def test_a_request_sends_its_files_once_and_waits(conclave: Conclave, worker: FakeWorker, tmp_path: Path) -> None:
    (tmp_path / "quote.PDF").write_bytes(b"%PDF\xff")
    worker.on_wait = lambda key: worker.end(key, "edited", {"total": 2}, "Less")
    result = conclave.request_approval(
        ["user:erin", DANA],
        **ORDER,
        input={"total": 3, "what": "chairs"},
        editable={"total": {"type": "number"}},
        files=[tmp_path / "quote.PDF", File("empty", b"")],
        expires_at=datetime.fromtimestamp(1.5, timezone.utc),
    )
    assert (result.outcome, result.input) == ("edited", {"total": 2, "what": "chairs"})
    assert [(decision.by, decision.note) for decision in result.decisions] == [(DANA, "Less")]
    assert [file.type for file in result.files] == ["application/pdf", "application/octet-stream"]
    post, find = worker.received
    assert (post.headers["authorization"], read_request(post)[0]["expiresAt"]) == (f"Bearer {SECRET}", 1500)
    assert find.url == "https://shop.example/conclave/approvals/find?key=order-7&wait=50"


def test_a_rejection_that_the_server_calls_approved_is_a_rejection(conclave: Conclave, worker: FakeWorker) -> None:
    worker.faults = [ok(status="approved", receipt=receipt_of({}, "rejected"))]
    result = conclave.request_approval(DANA, **ORDER)
    assert result.outcome == "rejected"
    with pytest.raises(TypeError, match="outcome"):
        bool(result)


@pytest.mark.parametrize(
    "other",
    [
        {"by": "agent:other"},
        {"to": ["user:friend"]},
        {"to": [DANA, "user:friend"]},
        {"key": "order-6"},
        {"text": "Buy one?"},
        {"input": {"total": True}},
        {"editable": {"total": {}}},
        {"files": [vars(File("a", b"").signed())]},
    ],
    ids=str,
)
@pytest.mark.parametrize("after_a_wait", [False, True])
def test_the_receipt_of_another_request_is_refused(
    conclave: Conclave, worker: FakeWorker, other: dict[str, Any], after_a_wait: bool
) -> None:
    worker.faults = [ok(status="open")] if after_a_wait else []
    worker.faults.append(ok(status="approved", receipt=receipt_of({"input": {"total": 1}} | other, "approved")))
    with pytest.raises(ConclaveError, match="unexpected-receipt"):
        conclave.request_approval(DANA, **ORDER, input={"total": 1})


def test_only_a_named_former_agent_has_receipts(worker: FakeWorker, monkeypatch: pytest.MonkeyPatch) -> None:
    def successor(**settings: Any) -> Conclave:
        settings |= {"agent": "shop-2", "http_client": httpx.Client(transport=worker.transport)}
        return Conclave(**SETTINGS | settings)

    worker.client().submit_approval(DANA, **ORDER)
    worker.end("order-7")
    for mistaken in (successor(), successor(formerly=["shpo"])):
        with pytest.raises(ConclaveError, match="another asker"):
            mistaken.request_approval(DANA, **ORDER)
    monkeypatch.setenv("CONCLAVE_FORMERLY", "till, shop")
    for conclave in (successor(formerly=["agent:shop"]), successor(formerly="shop"), successor()):
        assert conclave.request_approval(DANA, **ORDER).asker == "agent:shop"
        assert conclave.withdraw_approval("order-7").outcome == "approved"
    worker.faults = [ok(status="approved", receipt=receipt_of({"text": "Sell?"}, "approved"))]
    with pytest.raises(ConclaveError, match="another text"):
        successor().request_approval(DANA, **ORDER)


def test_a_lost_request_ends_a_wait_and_has_no_result(conclave: Conclave, worker: FakeWorker) -> None:
    lost = ROW | {"key": "order-7", "status": "lost"}
    worker.faults = [ok(status="open"), ok(**lost), ok(**lost), ok(approvals=[lost], next=None)]
    with pytest.raises(ConclaveError, match="was lost") as raised:
        conclave.request_approval(DANA, **ORDER)
    assert (raised.value.code, raised.value.retryable) == ("not-found", False)
    found = conclave.find_approval("order-7")
    assert found is not None
    assert (found.status, found.result) == ("lost", None)
    assert [row.status for row in conclave.list_approvals(status="lost")] == ["lost"]


def test_one_approval_does_not_pass_for_two(conclave: Conclave, worker: FakeWorker) -> None:
    worker.faults = [ok(status="approved", receipt=receipt_of({"to": [DANA, "user:erin"]}, "approved"))]
    with pytest.raises(ConclaveError, match="another need"):
        conclave.submit_approval([DANA, "user:erin"], **ORDER, need=2)


def test_a_changed_receipt_is_refused(conclave: Conclave, worker: FakeWorker) -> None:
    worker.faults = [ok(status="approved", receipt=receipt_of({"text": "Sell?"}, "approved").replace("Sell", "Buy"))]
    with pytest.raises(InvalidReceiptError, match="signature"):
        conclave.submit_approval(DANA, **ORDER)


@pytest.mark.parametrize(
    ("status", "body"),
    [
        (200, b'{"status":"approved"}'),
        (200, b"<html>"),
        (200, b"[" * 100_000),
        (200, b'{"status":"open"}'.ljust(2**23 + 1)),
        (307, b""),
        (404, b""),
    ],
    ids=["no receipt", "page", "deep", "huge", "redirect", "no route"],
)
def test_an_answer_that_the_route_never_gives_is_a_final_error(
    conclave: Conclave, worker: FakeWorker, status: int, body: bytes
) -> None:
    worker.faults = [httpx.Response(status, content=body, headers={"location": "https://other.example/"})]
    with pytest.raises(ConclaveError) as caught:
        conclave.submit_approval(DANA, **ORDER)
    assert (caught.value.code, caught.value.retryable, len(worker.received)) == ("unknown", False, 1)


def test_a_lost_connection_or_a_busy_server_gets_the_same_call_again(conclave: Conclave, worker: FakeWorker) -> None:
    worker.faults = [httpx.ReadError("lost"), httpx.Response(502), refusal(429, "resource-exhausted", retryable=True)]
    assert conclave.submit_approval(DANA, **ORDER, state="thread-1") is None
    assert [request.content for request in worker.received] == [worker.received[0].content] * 4
    assert worker.states == {"order-7": "thread-1"}


def test_retries_end_within_about_a_minute(conclave: Conclave, worker: FakeWorker, pauses: list[float]) -> None:
    worker.faults = [httpx.ConnectError("refused")] * 100
    with pytest.raises(ConclaveError) as caught:
        conclave.request_approval(DANA, **ORDER)
    assert (caught.value.code, caught.value.retryable) == ("unavailable", True)
    assert isinstance(caught.value.__cause__, httpx.ConnectError)
    assert 45 <= sum(pauses) <= 61


@pytest.mark.parametrize(("status", "code"), [(401, "unauthenticated"), (500, "corrupt")])
def test_a_final_error_keeps_its_code(conclave: Conclave, worker: FakeWorker, status: int, code: str) -> None:
    worker.faults = [refusal(status, code)]
    with pytest.raises(ConclaveError) as caught:
        conclave.request_approval(DANA, **ORDER)
    assert (caught.value.code, len(worker.received)) == (code, 1)


def test_a_wait_ends_at_its_timeout_and_never_spins(
    conclave: Conclave, worker: FakeWorker, pauses: list[float]
) -> None:
    with pytest.raises(ConclaveError, match="deadline-exceeded"):
        conclave.request_approval(DANA, **ORDER, timeout=2.9)
    assert [request.url.params["wait"] for request in worker.received[1:]] == ["3", "2", "1"]
    assert sum(pauses) == 2.9


@pytest.mark.parametrize("value", [float("nan"), 2**53, "\ud800", {"\ud800": 1, "a": 1}, {1: 1}, b"", {1}], ids=ascii)
def test_a_value_that_would_change_is_not_sent(conclave: Conclave, worker: FakeWorker, value: object) -> None:
    with pytest.raises(ConclaveError, match="content-invalid"):
        conclave.submit_approval(DANA, **ORDER, input=[value])
    assert worker.received == []


def test_a_misspelt_option_or_a_time_without_a_zone_is_not_sent(conclave: Conclave, worker: FakeWorker) -> None:
    with pytest.raises(TypeError, match="needs"):
        conclave.submit_approval(DANA, **ORDER, needs=2)  # type: ignore[call-arg]
    with pytest.raises(ConclaveError, match="time zone"):
        conclave.submit_approval(DANA, **ORDER, expires_at=datetime(2030, 1, 1))
    assert worker.received == []


def test_a_withdrawal_needs_the_receipt_for_its_key(conclave: Conclave, worker: FakeWorker) -> None:
    conclave.submit_approval(DANA, **ORDER)
    result = conclave.withdraw_approval("order-7", note="Cancelled")
    assert (result.outcome, result.note) == ("withdrawn", "Cancelled")
    worker.faults = [ok(status="withdrawn", receipt=result.receipt.decode())]
    with pytest.raises(ConclaveError, match="another key"):
        conclave.withdraw_approval("order-8")


def test_the_list_follows_its_pages_past_an_empty_one(conclave: Conclave, worker: FakeWorker) -> None:
    worker.faults = [ok(approvals=[], next="1"), ok(approvals=[ROW], next=None)]
    [row] = conclave.list_approvals(status="open", to="user:ben")
    assert (row.key, row.asked_at.timestamp()) == ("a", 1.5)
    assert (row.need, row.input) == (2, {"euros": 80})
    assert row.addressees == (AddresseeState("user:ben", "waiting", "away"), AddresseeState(DANA, "decided"))
    assert [(one.by, one.note, one.at.timestamp()) for one in row.decisions] == [(DANA, "Fine", 1.75)]
    filters = {"status": "open", "to": "user:ben"}
    assert [dict(request.url.params) for request in worker.received] == [filters, filters | {"after": "1"}]


def test_a_found_approval_has_its_states_and_ends_only_by_its_receipt(conclave: Conclave, worker: FakeWorker) -> None:
    assert conclave.find_approval("a") is None
    rejection = receipt_of({"key": "a"}, "rejected")
    worker.faults = [ok(**ROW), ok(**ROW | {"status": "rejected", "receipt": rejection})]
    waiting, ended = conclave.find_approval("a"), conclave.find_approval("a")
    assert waiting is not None
    assert (waiting.addressees[0].reason, waiting.result) == ("away", None)
    assert ended is not None
    assert ended.result is not None
    assert ended.result.outcome == "rejected"
    for lie in ({}, {"receipt": rejection}, {"receipt": receipt_of({"key": "b"}, "approved")}):
        worker.faults = [ok(**ROW | {"status": "approved"} | lie)]
        with pytest.raises(ConclaveError, match="unexpected-receipt" if lie else "unknown"):
            conclave.find_approval("a")


def test_a_request_names_who_caused_it(conclave: Conclave, worker: FakeWorker) -> None:
    conclave.submit_approval(DANA, **ORDER, caused_by="user:kim")
    assert read_request(worker.received[0])[0]["causedBy"] == "user:kim"


@pytest.mark.parametrize(
    "rows", [[], [ROW | {"askedAt": 10**400}], [ROW | {"status": "paid"}], [ROW | {"addressees": [1]}], [None]]
)
def test_a_list_that_stands_still_or_has_a_bad_row_fails(conclave: Conclave, worker: FakeWorker, rows: Any) -> None:
    worker.faults = [ok(approvals=rows, next="1"), ok(approvals=[], next=None if rows else "1")]
    with pytest.raises(ConclaveError, match="unknown"):
        list(conclave.list_approvals())


@pytest.mark.parametrize("name", SETTINGS)
def test_each_setting_is_required_and_has_a_variable(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    variable = f"CONCLAVE_{name.upper()}"
    monkeypatch.delenv(variable, raising=False)
    with pytest.raises(ConclaveError, match=variable):
        Conclave(**SETTINGS | {name: None})
    monkeypatch.setenv(variable, SETTINGS[name])
    Conclave(**SETTINGS | {name: None}).close()


@pytest.mark.parametrize(
    "wrong", [{"url": "shop.example"}, {"url": "http://a:b"}, {"credential": "top\nsecret"}, {"registry_key": "4D"}]
)
def test_a_malformed_setting_is_refused_and_not_shown(wrong: dict[str, Any]) -> None:
    with pytest.raises(ConclaveError, match="invalid-options") as caught:
        Conclave(**SETTINGS | wrong)
    assert "secret" not in str(caught.value)
