"""Writes to the logger `conclave`. A line is a fixed message and logfmt pairs, as in the JavaScript client.

Log only ids and codes. Never log an exception or its message: a server or a validator may quote the request in it.
"""

import json
import logging
import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TypeAlias

from ._errors import ConclaveError, InvalidReceiptError

_Value: TypeAlias = str | float | None

# It has no `NullHandler`, so Python prints its warnings to stderr in a program that has not configured logging.
_LOGGER = logging.getLogger("conclave")

_MAX_VALUE_LENGTH = 128
_NEEDS_NO_QUOTES = re.compile(r"[\w.,:@/+-]+", re.ASCII)
# The server chooses these two, so any text of another form stays out of the log.
_APPROVAL_ID = re.compile("[A-Za-z0-9_-]{43}")
_ERROR_CODE = re.compile("[a-z-]{1,40}")


class Log:
    """Adds an approval's key to each line, and its id once the server has sent it. Fields of `None` are left out."""

    def __init__(self, key: str | None = None) -> None:
        self._context: dict[str, _Value] = {"key": key}

    def bind_id(self, approval_id: object) -> None:
        """Adds the id to all later lines, if it has the form of one."""
        if isinstance(approval_id, str) and _APPROVAL_ID.fullmatch(approval_id):
            self._context["approval"] = approval_id

    def debug(self, message: str, **fields: _Value) -> None:
        """Logs a step, or an error that the caller gets too."""
        self._write(logging.DEBUG, message, fields)

    def warning(self, message: str, **fields: _Value) -> None:
        """Logs an error that the caller does not get."""
        self._write(logging.WARNING, message, fields)

    def _write(self, level: int, message: str, fields: dict[str, _Value]) -> None:
        if _LOGGER.isEnabledFor(level):
            given = self._context | fields
            pairs = " ".join(f"{name}={_format(value)}" for name, value in given.items() if value is not None)
            _LOGGER.log(level, f"{message} %s", pairs, stacklevel=3)


@contextmanager
def logged_call(call: str, key: str | None = None) -> Iterator[Log]:
    """Logs the start of a call of the public API, and the error that ends it."""
    log = Log(key)
    log.debug("call started", call=call)
    try:
        yield log
    except Exception as error:
        log.debug("call failed", call=call, **error_fields(error))
        raise


def error_fields(error: Exception) -> dict[str, _Value]:
    """Returns an error's code, and as its reason the failed step of a receipt's check or the class of its cause."""
    if isinstance(error, InvalidReceiptError):
        return {"code": error.code, "reason": error.problem}
    if isinstance(error, ConclaveError):
        code = error.code if _ERROR_CODE.fullmatch(error.code) else "unknown"
        return {"code": code, "reason": type(error.__cause__).__name__ if error.__cause__ else None}
    return {"reason": type(error).__name__}


def _format(value: _Value) -> str:
    """Quotes a value that could otherwise end the line or pass for another pair."""
    text = str(value)[:_MAX_VALUE_LENGTH]
    return text if _NEEDS_NO_QUOTES.fullmatch(text) else json.dumps(text)
