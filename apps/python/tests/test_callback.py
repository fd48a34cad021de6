import base64
import hmac
import time

import pytest
from fake_worker import SECRET, SETTINGS, FakeWorker

from conclave import Callback, Conclave, ConclaveError

BODY = b'{"key":"order-7","state":"thread-1"}'


def signed(body: bytes = BODY, age_seconds: int = 0, secret: str = SECRET, message_id: str = "id") -> dict[str, str]:
    sent_at = str(int(time.time()) - age_seconds)
    mac = hmac.digest(base64.b64decode(secret[6:]), f"{message_id}.{sent_at}.".encode() + body, "sha256")
    signatures = f"v1,older v1,{base64.b64encode(mac).decode()}"
    return {"Webhook-Id": message_id, "Webhook-Timestamp": sent_at, "Webhook-Signature": signatures}


def test_a_callback_is_read_if_one_of_its_signatures_is_right(worker: FakeWorker) -> None:
    assert worker.client().read_callback(signed(), BODY) == Callback("order-7", "thread-1")


def test_a_forged_or_old_callback_is_refused(worker: FakeWorker) -> None:
    for headers in (
        {},
        signed(b"{}"),
        signed(secret="whsec_AAAA"),
        signed(age_seconds=400),
        signed(age_seconds=-400),
        signed() | {"Webhook-Id": "\ud800"},
        signed() | {"Webhook-Signature": "v1,é"},
    ):
        with pytest.raises(ConclaveError, match="unauthenticated"):
            worker.client().read_callback(headers, BODY)


@pytest.mark.parametrize("body", [b"", b'{"key":1,"state":""}', b"[" * 5000])
def test_a_signed_body_that_is_no_callback_is_refused(worker: FakeWorker, body: bytes) -> None:
    with pytest.raises(ConclaveError, match="unknown"):
        worker.client().read_callback(signed(body), body)


def test_an_empty_secret_signs_nothing() -> None:
    with Conclave(**SETTINGS, callback_secret="whsec_") as conclave, pytest.raises(ConclaveError, match="whsec_"):
        conclave.read_callback(signed(secret="whsec_"), BODY)
