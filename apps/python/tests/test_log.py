"""What the log shows of an approval, and what it must never show."""

import json
import logging
import random
import time
from typing import Any

import httpx
import pytest
from fake_worker import DANA, SECRET, FakeWorker, id_of, receipt_of
from test_callback import BODY, signed

from conclave import ConclaveError, File

KEY = "order-7"
IDS = f"key={KEY} approval={id_of(KEY)}"
PLANTED = "planted content"


@pytest.fixture(autouse=True)
def no_sleep_or_jitter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time, "sleep", lambda seconds: None)
    monkeypatch.setattr(random, "uniform", max)


@pytest.fixture
def log(caplog: pytest.LogCaptureFixture) -> pytest.LogCaptureFixture:
    caplog.set_level(logging.DEBUG, "conclave")
    return caplog


def assert_nothing_leaks(log: pytest.LogCaptureFixture) -> None:
    """Searches the whole records, because a structured handler also writes their arguments and exceptions."""
    written = log.text + repr([vars(record) for record in log.records])
    assert log.records
    assert PLANTED not in written
    assert SECRET.removeprefix("whsec_") not in written


def test_an_approval_can_be_followed_to_its_end(worker: FakeWorker, log: pytest.LogCaptureFixture) -> None:
    worker.faults, worker.on_wait = [httpx.ConnectError("refused")], worker.end
    worker.client().request_approval(DANA, key=KEY, text="Buy?")
    assert log.messages == [
        f"call started key={KEY} call=request_approval",
        f"HTTP request key={KEY} method=POST path=/approvals attempt=1",
        f"retrying a call to Conclave key={KEY} code=unavailable reason=ConnectError delay=0.5s",
        f"HTTP request key={KEY} method=POST path=/approvals attempt=2",
        f"HTTP response key={KEY} status=200",
        f"approval open {IDS}",
        f"HTTP request {IDS} method=GET path=/approvals/find attempt=1",
        f"HTTP response {IDS} status=200",
        f"receipt verified {IDS}",
        f"approval ended {IDS} outcome=approved",
    ]


def test_by_default_only_warnings_are_printed_and_to_stderr(
    worker: FakeWorker, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    worker.faults = [httpx.Response(502)]
    with monkeypatch.context() as patch:
        # Without pytest's handlers, logging is as in a program that has not configured it.
        patch.setattr(logging.root, "handlers", [])
        worker.client().submit_approval(DANA, key=KEY, text="Buy?")
    assert capsys.readouterr() == (
        "",
        f"retrying a call to Conclave key={KEY} status=502 code=unavailable delay=0.5s\n",
    )


def test_no_content_or_secret_is_logged(worker: FakeWorker, log: pytest.LogCaptureFixture) -> None:
    conclave = worker.client()
    request: dict[str, Any] = {
        "text": PLANTED,
        "input": {PLANTED: PLANTED},
        "editable": {PLANTED: {}},
        "files": [File(PLANTED, PLANTED.encode())],
        "state": PLANTED,
    }
    worker.faults = [
        httpx.LocalProtocolError(f"Illegal header value {SECRET}"),
        httpx.Response(502, text=PLANTED),
        httpx.Response(503, json={"code": PLANTED, "message": PLANTED, "retryable": True}),
        httpx.Response(200, json={"id": PLANTED, "key": PLANTED, "status": "open"}),
    ]
    conclave.submit_approval(DANA, key=KEY, **request)
    worker.on_wait = lambda key: worker.end(key, "edited", {PLANTED: f"other {PLANTED}"}, note=PLANTED)
    conclave.request_approval(DANA, key=KEY, **request)
    conclave.withdraw_approval(KEY, note=PLANTED)
    body = json.dumps({"key": KEY, "state": PLANTED}).encode()
    conclave.read_callback(signed(body), body)
    assert_nothing_leaks(log)


@pytest.mark.parametrize(
    ("status", "body", "fields"),
    [
        (400, {"code": "content-invalid", "message": PLANTED, "retryable": False}, "code=content-invalid"),
        (200, {"receipt": receipt_of({"text": PLANTED}, "approved")}, "code=unexpected-receipt"),
        (200, {"receipt": receipt_of({}, "approved").replace("Buy?", PLANTED)}, "code=invalid-file reason=signature"),
        (200, {"status": "open", "text": PLANTED.ljust(2**23)}, "code=unknown"),
    ],
)
def test_a_failure_is_logged_by_its_code(
    worker: FakeWorker, log: pytest.LogCaptureFixture, status: int, body: object, fields: str
) -> None:
    worker.faults = [httpx.Response(status, json=body)]
    with pytest.raises(ConclaveError):
        worker.client().submit_approval(DANA, key=KEY, text="Buy?")
    assert log.messages[-1] == f"call failed key={KEY} call=submit_approval {fields}"
    assert_nothing_leaks(log)


def test_another_error_is_logged_by_its_class(worker: FakeWorker, log: pytest.LogCaptureFixture) -> None:
    with pytest.raises(FileNotFoundError, match=PLANTED):
        worker.client().submit_approval(DANA, key=KEY, text="Buy?", files=[PLANTED])
    assert log.messages[-1].endswith("reason=FileNotFoundError")
    assert_nothing_leaks(log)


def test_a_key_cannot_forge_a_line(worker: FakeWorker, log: pytest.LogCaptureFixture) -> None:
    worker.client().submit_approval(DANA, key="%s\napproval ended", text="Buy?")
    assert log.messages[0] == r'call started key="%s\napproval ended" call=submit_approval'


def test_only_a_signed_callback_is_logged(worker: FakeWorker, log: pytest.LogCaptureFixture) -> None:
    with pytest.raises(ConclaveError, match="unauthenticated"):
        worker.client().read_callback({}, BODY)
    worker.client().read_callback(signed(message_id=id_of(KEY)), BODY)
    assert log.messages == [f"callback verified {IDS}"]
