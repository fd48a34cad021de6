"""The checker. `tests/clients/second_checker.test.mjs` also compares it with the JavaScript one."""

import json
import pickle
import re
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from fake_worker import DANA, FINGERPRINT, b64, receipt_of

from conclave import ConclaveError, Expected, File, InvalidReceiptError, verify_approval
from conclave._command import main
from conclave._receipt.key import Key

VECTORS = Path(__file__).parents[3] / "tests/vectors/receipts"
CASES = json.loads((VECTORS / "cases.json").read_text())
QUOTE = File("quote.pdf", b"%PDF", "application/pdf")
REQUEST = {"input": {"total": 1}, "editable": {"total": {}}, "files": [vars(QUOTE.signed())]}
RECEIPT = receipt_of(REQUEST, "approved")
EXPECTED = Expected(asker="agent:shop", to=DANA, need=1, key="order-7", text="Buy?", input={"total": 1}, files=[QUOTE])


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["file"])
def test_the_command_gives_each_recorded_file_its_verdict(
    case: Any, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for index, text in enumerate(case["files"]):
        (tmp_path / str(index)).write_text(text)
    status = main([str(VECTORS / case["file"]), *map(str, tmp_path.iterdir()), "--key", case["fingerprint"]])
    assert status == case["exit"]
    report = capsys.readouterr().out
    if status == 1:
        assert report == ""
    else:
        assert re.findall(r"^Warning: +([a-z-]+)", report, re.MULTILINE) == case["warnings"]


@pytest.mark.parametrize("case", json.loads((VECTORS / "expectations.json").read_text()))
def test_each_recorded_expectation_has_its_recorded_result(case: Any) -> None:
    fields, receipt = case["expect"], (VECTORS / case["file"]).read_bytes()
    if fields.get("files"):
        fields["files"] = [File("renamed", text.encode()) for text in fields["files"]]
    refusal = pytest.raises((ConclaveError, TypeError), match=r"unexpected-receipt|invalid-options|unexpected keyword")
    with nullcontext() if case["matches"] else refusal:
        verify_approval(receipt, registry_key=case["fingerprint"], expect=Expected(**fields))


HOSTILE: dict[str, bytes | str] = {
    "empty": b"",
    "no object": b"[]",
    "deep lists": b"[" * 60_000 + b"]" * 60_000,
    "deep and unclosed": b'{"a":' * 26_000,
    "unclosed string of quotes": b'"' + b'\\"' * 60_000,
    "not UTF-8": b'"\xff"',
    "UTF-16": RECEIPT.encode("utf-16"),
    "repeated key": RECEIPT.replace('"need":1', '"need":2,"need":1'),
    "escaped lone surrogate": RECEIPT.replace("Buy?", "\\ud800"),
    "raw lone surrogate": RECEIPT.replace("Buy?", "\ud800"),
    "lone surrogate in a key": RECEIPT.replace('"total":1', '"total":1,"\\udc00":1'),
    "many digits": RECEIPT.replace('"total":1', '"total":' + "9" * 100_000),
    "rounded integer": RECEIPT.replace('"total":1', '"total":9007199254740993'),
    "infinite": RECEIPT.replace('"total":1', '"total":1e999'),
    "NaN": RECEIPT.replace('"total":1', '"total":NaN'),
    "minus zero": RECEIPT.replace('"total":1', '"total":-0'),
    "digits of another script": RECEIPT.replace("2026-11-04", "2026-11-0\u0664"),
    "key that is not ASCII": RECEIPT.replace('"registryKey":"', '"registryKey":"é'),
}


@pytest.mark.parametrize("name", HOSTILE)
def test_a_hostile_file_is_malformed(name: str) -> None:
    with pytest.raises(InvalidReceiptError) as caught:
        verify_approval(HOSTILE[name], registry_key=FINGERPRINT, expect=EXPECTED)
    error = pickle.loads(pickle.dumps(caught.value))
    assert (error.code, error.problem) == ("invalid-file", "malformed")


@pytest.mark.parametrize("y", [0, 1, 2, 2**255 - 20, 2**255 - 18, 2**255 + 1, 2**256 - 1])
def test_a_key_of_small_order_or_off_the_curve_has_signed_nothing(y: int) -> None:
    # With the neutral point as the key, the base point and the scalar 1 satisfy the equation for every message.
    signature = bytes.fromhex("58" + "66" * 31) + (1).to_bytes(32, "little")
    assert not Key(y.to_bytes(32, "little")).has_signed_text(b"anything", b64(signature))


@pytest.mark.parametrize(
    "change",
    [
        {"asker": "agent:other"},
        {"to": [DANA, "user:erin"]},
        {"need": 2},
        {"key": "order-8"},
        {"text": ""},
        {"input": {"total": True}},
        {"input": None},
        {"requested_input": {}},
        {"editable": {}},
        {"files": []},
        {"files": [replace(QUOTE, data=b"%PDG")]},
        {"signed_files": [replace(QUOTE, name="other.pdf").signed()]},
        {"outcome": "rejected"},
    ],
    ids=str,
)
def test_every_expected_field_is_compared(change: dict[str, Any]) -> None:
    assert verify_approval(RECEIPT, registry_key=FINGERPRINT, expect=EXPECTED).outcome == "approved"
    with pytest.raises(ConclaveError, match=f"another {next(iter(change))}.*unexpected-receipt"):
        verify_approval(RECEIPT, registry_key=FINGERPRINT, expect=replace(EXPECTED, **change))


def test_an_edit_passes_only_if_it_is_expected_and_then_with_its_new_values() -> None:
    edited = receipt_of(REQUEST, "edited", {"total": 2})
    for expect in (replace(EXPECTED, input=...), replace(EXPECTED, outcome="edited")):
        with pytest.raises(ConclaveError, match="unexpected-receipt"):
            verify_approval(edited, registry_key=FINGERPRINT, expect=expect)
    expect = replace(EXPECTED, outcome=["approved", "edited"], input={"total": 2.0})
    assert verify_approval(edited, registry_key=FINGERPRINT, expect=expect).requested_input == {"total": 1}


def test_the_command_compares_files_and_shows_hidden_characters(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    receipt, quote = tmp_path / "receipt.json", tmp_path / "renamed.pdf"
    receipt.write_bytes(receipt_of(REQUEST | {"text": "Bü\u202e\x9b\nOutcome: x"}, "approved").encode())
    command = [str(receipt), str(quote), "--key", FINGERPRINT]
    assert main(command) == 1
    quote.write_bytes(b"another")
    assert main(command) == 1
    quote.write_bytes(QUOTE.data)
    assert main(command) == 5
    lines = capsys.readouterr().out.splitlines()
    assert r'Text:      "Bü\u202e\u009b\nOutcome: x"' in lines
    assert 'File:      "quote.pdf", 4 bytes, matches your file' in lines


@pytest.mark.parametrize("words", [[], ["receipt.json"], ["receipt.json", "--key", "4D0D"]])
def test_the_command_needs_a_whole_fingerprint(words: list[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        main(words)
