"""The errors of this package."""


class ConclaveError(Exception):
    """A call has failed. Nothing is approved.

    Attributes:
        code: A stable name, such as `idempotency-conflict`. The codes are those of the JavaScript client.
        retryable: Whether the same call may succeed later.
    """

    def __init__(self, code: str, message: str, retryable: bool = False) -> None:
        # `Exception` gets all arguments, so that a task queue can pickle the error.
        super().__init__(code, message, retryable)
        self.code = code
        self.message = message
        self.retryable = retryable

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"


class InvalidReceiptError(ConclaveError):
    """A file is not a valid receipt under the trusted Registry's key. The `code` is `invalid-file`.

    Attributes:
        problem: The first step of the check that failed, such as `signature`.
            `apps/approvals/docs/receipt-format.md` lists them.
    """

    def __init__(self, problem: str, message: str) -> None:
        super().__init__("invalid-file", message)
        self.args = (problem, message)
        self.problem = problem
