"""Runs the Python package's checker for clients/second_checker.test.mjs.

Each line of the input has a file in base64 and a fingerprint. Each line of the output has that file's result.
"""

import base64
import json
import sys

from conclave import InvalidReceiptError
from conclave._command import EXIT_INVALID, exit_status
from conclave._receipt.check import check_receipt, parse_fingerprint

for line in sys.stdin:
    file, fingerprint = json.loads(line)
    try:
        approval = check_receipt(base64.b64decode(file), parse_fingerprint(fingerprint))
        answer = {"verdict": approval.outcome, "warnings": approval.warnings, "exit": exit_status(approval)}
    except InvalidReceiptError as error:
        answer = {"verdict": "invalid", "problem": error.problem, "exit": EXIT_INVALID}
    print(json.dumps(answer), flush=True)
