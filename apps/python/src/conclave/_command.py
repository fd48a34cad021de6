"""`conclave-verify`: checks a receipt with none of the project's JavaScript or Rust.

The package has no `__main__.py` on purpose. `python -m` imports from the current folder first, so it would run
a `conclave.py` or `json.py` that came with the receipt. A console script does not look there.
"""

import argparse
import hashlib
import io
import json
import sys
from collections.abc import Iterator, Sequence

from ._errors import ConclaveError
from ._receipt.approval import Approval
from ._receipt.check import check_receipt, parse_fingerprint
from ._receipt.form import MAX_RECEIPT_BYTES
from ._receipt.warnings import WARNING_TEXTS, with_compared_files

EXIT_INVALID = 1
_EXIT_WARNING = 5
_EXIT_BY_OUTCOME = {"approved": 0, "rejected": 6, "withdrawn": 6, "expired": 6, "edited": 7}

_DESCRIPTION = """Checks the receipt of an approval, and prints what it proves. It needs no network.
A valid receipt can be anybody's: read who asked, who decided, and what."""
_EXIT_CODES = """exit status:
  0  valid, and approved as requested
  1  invalid or unreadable, or a FILE is not one of the request's
  2  wrong command line
  5  valid, and approved or edited, but with a warning
  6  valid, but rejected, withdrawn or expired
  7  valid, and approved only with an edit"""


def main(arguments: Sequence[str] | None = None) -> int:
    """Runs the command, and returns its exit status."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    options = _parser().parse_args(arguments)
    try:
        with open(options.receipt, "rb") as file:
            approval = check_receipt(file.read(MAX_RECEIPT_BYTES + 1), options.key)
        given = {path: _content(path) for path in options.files}
    except (ConclaveError, OSError) as error:
        print(f"Not verified: {error}", file=sys.stderr)
        return EXIT_INVALID
    if others := [path for path, (sha256, _) in given.items() if all(sha256 != file.sha256 for file in approval.files)]:
        print(f"Not verified: the request has no file like {_quote(others[0])}.", file=sys.stderr)
        return EXIT_INVALID
    if all((file.sha256, file.size) in given.values() for file in approval.files):
        approval = with_compared_files(approval)
    for label, value in _report(approval, set(given.values())):
        print(f"{label + ':':<11}{value}")
    return exit_status(approval)


def exit_status(approval: Approval) -> int:
    """Returns the exit status for a valid receipt."""
    is_approved = approval.outcome in ("approved", "edited")
    return _EXIT_WARNING if is_approved and approval.warnings else _EXIT_BY_OUTCOME[approval.outcome]


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="conclave-verify",
        description=_DESCRIPTION,
        epilog=_EXIT_CODES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("receipt", metavar="RECEIPT", help="the receipt's file")
    parser.add_argument("files", metavar="FILE", nargs="*", default=[], help="a file to compare with the request's")
    parser.add_argument(
        "--key",
        required=True,
        type=_fingerprint,
        metavar="FINGERPRINT",
        help="the Registry's fingerprint; get it from a source that you trust, never from the receipt's sender",
    )
    return parser


def _fingerprint(text: str) -> bytes:
    try:
        return parse_fingerprint(text)
    except ConclaveError as error:
        raise argparse.ArgumentTypeError(error.message) from None


def _content(path: str) -> tuple[str, int]:
    digest, size = hashlib.sha256(), 0
    with open(path, "rb") as file:
        while chunk := file.read(2**20):
            digest.update(chunk)
            size += len(chunk)
    return digest.hexdigest(), size


def _report(approval: Approval, given: set[tuple[str, int]]) -> Iterator[tuple[str, str]]:
    yield "Outcome", f"{approval.outcome} at {approval.decided_at}, by the asker's clock"
    for name in approval.warnings:
        yield "Warning", f"{name}: {WARNING_TEXTS[name]}"
    yield "Asker", _quote(approval.asker)
    yield "To", f"{_quote(approval.to)}, of whom {approval.need} must approve"
    yield "Key", _quote(approval.key)
    yield "Text", _quote(approval.text)
    if approval.outcome == "edited":
        yield "Requested", _quote(approval.requested_input)
    yield "Input", _quote(approval.input)
    for file in approval.files:
        state = "matches your file" if (file.sha256, file.size) in given else "not compared"
        yield "File", f"{_quote(file.name)}, {file.size} bytes, {state}"
    for decision in approval.decisions:
        note = "" if decision.note is None else f", with the note {_quote(decision.note)}"
        yield "Decision", f"{_quote(decision.by)} {decision.verdict}s at {decision.at}{note}"
    if approval.note is not None:
        yield "Note", _quote(approval.note)
    yield "Dated", "never" if approval.dated_at is None else f"the Registry saw this receipt by {approval.dated_at}"


def _quote(value: object) -> str:
    """Strangers chose these texts, so none may start a line, move the cursor or reverse what follows."""
    text = json.dumps(value, ensure_ascii=False)
    return "".join(letter if letter.isprintable() else json.dumps(letter)[1:-1] for letter in text)
