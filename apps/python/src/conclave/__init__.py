"""Ask a person for an approval, and check its signed receipt.

`Conclave` and `AsyncConclave` call an agent in your Worker over HTTP. They believe only the receipt that it returns.
`verify_approval` checks a receipt without a network, and so does `conclave-verify`.
The clients log to `logging.getLogger("conclave")`.
"""

from ._callback import Callback
from ._calls import RequestOptions
from ._client import AsyncConclave, Conclave
from ._errors import ConclaveError, InvalidReceiptError
from ._listed import AddresseeState, FoundApproval, ListedApproval
from ._receipt.approval import Approval, Decision, File, SignedFile
from ._receipt.expected import Expected, verify_approval
from ._receipt.form import Outcome

__all__ = [
    "AddresseeState",
    "Approval",
    "AsyncConclave",
    "Callback",
    "Conclave",
    "ConclaveError",
    "Decision",
    "Expected",
    "File",
    "FoundApproval",
    "InvalidReceiptError",
    "ListedApproval",
    "Outcome",
    "RequestOptions",
    "SignedFile",
    "verify_approval",
]
