"""The two clients. They only move bytes and sleep: the rules are in `_calls.py` and `_exchange.py`."""

from __future__ import annotations

import asyncio
import os
import re
import time
from collections.abc import AsyncIterator, Iterator, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any, Generic, TypeVar

import httpx

from ._address import is_loopback, parse_address
from ._attempt import Attempt
from ._callback import Callback, Headers, read_callback
from ._calls import Calls, Paginator, RequestOptions
from ._errors import ConclaveError
from ._exchange import Call, Response, Send, Sleep
from ._listed import FoundApproval, ListedApproval, Status
from ._receipt.approval import Approval
from ._receipt.check import parse_fingerprint
from ._receipt.expected import as_list

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

_T = TypeVar("_T")
_Http = TypeVar("_Http", httpx.Client, httpx.AsyncClient)

# Each call that waits holds a connection. The default of 100 would make the next call wait for one of them.
# None is kept: after a fork two processes would read each other's responses, and another event loop could not use it.
_LIMITS = httpx.Limits(max_connections=256, max_keepalive_connections=0)


class _Client(Generic[_Http]):
    _http_class: type[_Http]
    _transport_class: type[Any]

    def __init__(
        self,
        url: str | None = None,
        *,
        credential: str | None = None,
        agent: str | None = None,
        formerly: str | Sequence[str] | None = None,
        registry_key: str | None = None,
        callback_secret: str | None = None,
        http_client: _Http | None = None,
    ) -> None:
        """Makes a client. It sends nothing yet. Each text defaults to its variable, such as `CONCLAVE_REGISTRY_KEY`.

        Args:
            url: The deployment, such as `https://shop.example/conclave`. Only this machine may have `http://`.
            credential: The secret that the Worker's `routeApprovals` accepts.
            agent: The name of the agent that asks, such as `shop`. Every receipt must name it.
            formerly: The agent's former names, whose receipts count too. `CONCLAVE_FORMERLY` separates them by commas.
            registry_key: The Registry's fingerprint. A key that came from the same server would prove nothing.
            callback_secret: The secret that signs callbacks. The default is `credential`.
            http_client: Your own client, for a proxy or a private certificate authority. You must close it.

        Raises:
            ConclaveError: `invalid-options`, if a setting is missing or malformed.
        """
        address = parse_address(_setting("url", url))
        self._route = str(address).rstrip("/") + "/approvals"
        self._credential = _setting("credential", credential)
        # Otherwise httpx would refuse the header, with the secret in its message.
        if not re.fullmatch("[!-~]+", self._credential):
            raise ConclaveError("invalid-options", "`credential` may have only visible ASCII characters.")
        if formerly is None:
            formerly = os.environ.get("CONCLAVE_FORMERLY", "").replace(",", " ").split()
        name, fingerprint = _setting("agent", agent), parse_fingerprint(_setting("registry_key", registry_key))
        self._calls = Calls(name, as_list(formerly), fingerprint)
        self._callback_secret = _setting("callback_secret", callback_secret, self._credential)
        self._owns_http = http_client is None
        # With a given transport, httpx ignores the proxy variables. `trust_env=False` would ignore SSL_CERT_FILE too.
        self._http: _Http = http_client or self._http_class(
            limits=_LIMITS, transport=self._transport_class(limits=_LIMITS) if is_loopback(address) else None
        )

    def read_callback(self, headers: Headers, body: bytes) -> Callback:
        """Checks a callback that your web server has received. Pass the body as it arrived. This does no I/O.

        A callback can come more than once. It approves nothing: it only tells you to make the same call again.

        Raises:
            ConclaveError: `unauthenticated` if the signature is wrong or more than five minutes old, `unknown` if the
                body is no callback, and `invalid-options` if the secret is not of the form `whsec_BASE64`.
        """
        return read_callback(self._callback_secret, headers, body, time.time())

    def _attempt(self, send: Send) -> Attempt:
        headers = {"authorization": f"Bearer {self._credential}"}
        request = self._http.build_request(
            send.method,
            self._route + send.path,
            params=send.query,
            headers=headers if send.json is None else headers | {"content-type": "application/json"},
            content=send.json,
            # A part without a file name would arrive as text.
            files=[(name, (name, data)) for name, data in send.parts] or None,
            timeout=send.silence_seconds,
        )
        return Attempt(request, send.limit_seconds)


class Conclave(_Client[httpx.Client]):
    """Asks for approvals through an agent in your Worker. Threads can share one.

    An outcome comes only from a receipt that is valid and is for the caller's own request.
    If the connection is lost or the server is unavailable, a call is tried nine times, with a minute of pauses in all.

    Example:
        with Conclave() as conclave:
            result = conclave.request_approval("user:dana@example.org", key="order-7", text="Buy 3 chairs?")
            if result.outcome == "approved":
                buy(idempotency_key=result.key)
    """

    _http_class = httpx.Client
    _transport_class = httpx.HTTPTransport

    def request_approval(
        self,
        to: str | Sequence[str],
        *,
        key: str,
        text: str,
        timeout: float | None = None,
        **options: Unpack[RequestOptions],
    ) -> Approval:
        """Asks, and waits until the request has ended. The same call again resumes, or returns the stored result.

        So the result can come twice. Make your action safe to repeat, for example by giving it the key.

        Args:
            to: An addressee such as `user:dana@example.org`, or up to 32 of them.
            key: Names this approval for ever, in 1 to 128 characters. Use your own id of the order or the refund.
                Never use a model's id of a tool call: providers repeat those.
            text: What the person is asked.
            timeout: The most seconds for the whole call, with its upload and its retries. If the request has arrived
                by then, it stays open. By default, wait for its end.
            **options: `input`, `need`, `editable`, `files`, `expires_at`, `caused_by` and `state`.
                See `RequestOptions`.

        Raises:
            ConclaveError: `idempotency-conflict` if the key was used for another request, `content-invalid` if a value
                would change when it is signed (such as NaN, or an integer beyond 2^53 - 1), `unauthenticated` for a
                wrong secret, `unexpected-receipt` if the server returns the receipt of another request, or another
                code of the server. `deadline-exceeded` after `timeout`, and `unavailable` if the network fails.
                `not-found` if the agent gets a successor during the wait: the same call then asks again.
            InvalidReceiptError: The receipt is forged, or `registry_key` is wrong.
            OSError: A file cannot be read.
        """
        return self._run(self._calls.request(to, key, text, timeout, options))

    def submit_approval(
        self, to: str | Sequence[str], *, key: str, text: str, **options: Unpack[RequestOptions]
    ) -> Approval | None:
        """Asks like `request_approval`, with the same errors, but returns `None` while the request is open.

        Pass `state` to get a callback at the end, and then make the same call again.
        """
        return self._run(self._calls.submit(to, key, text, options))

    def withdraw_approval(self, key: str, *, note: str | None = None) -> Approval:
        """Ends an open request. An outcome that was stored first stands, so look at the result's `outcome`.

        Only the receipt's asker and key are compared. Before you act on an approval, repeat the call that asked.

        Raises:
            ConclaveError: `not-found` for an unknown key or a lost request, and otherwise as `request_approval`.
        """
        return self._run(self._calls.withdraw(key, note))

    def find_approval(self, key: str) -> FoundApproval | None:
        """Returns the approval that has a key, with each addressee's state, or `None`. It does not wait.

        Only the receipt's asker and key are compared. Before you act on an approval, repeat the call that asked.

        Raises:
            ConclaveError: As `request_approval`.
        """
        return self._run(self._calls.find(key))

    def list_approvals(
        self,
        *,
        status: Status | None = None,
        to: str | None = None,
        since: datetime | None = None,
        until: datetime | None = None,
    ) -> Iterator[ListedApproval]:
        """Yields the agent's approvals with `since <= asked_at < until`, oldest first. Nothing in them is signed.

        With `to`, such as `user:dana@example.org`, it yields only those with that addressee.

        Raises:
            ConclaveError: `unauthenticated`, `unavailable`, or `invalid-options` for a time without a time zone.
        """
        pages = Paginator(status, to, since, until)
        while pages.has_more:
            yield from self._run(pages.next())

    def close(self) -> None:
        """Closes the connections. Open requests stay open."""
        if self._owns_http:
            self._http.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _run(self, call: Call[_T]) -> _T:
        result: Response | ConclaveError | None = None
        while True:
            try:
                step = call.send(result)
            except StopIteration as end:
                value: _T = end.value
                return value
            result = self._perform(step)

    def _perform(self, step: Send | Sleep) -> Response | ConclaveError | None:
        if isinstance(step, Sleep):
            time.sleep(step.seconds)
            return None
        try:
            return self._attempt(step).run(self._http)
        except ConclaveError as error:
            return error  # `exchange` logs or raises it.


class AsyncConclave(_Client[httpx.AsyncClient]):
    """`Conclave` for asyncio, with the same methods and errors. Cancelling a call leaves its request open."""

    _http_class = httpx.AsyncClient
    _transport_class = httpx.AsyncHTTPTransport

    async def request_approval(
        self,
        to: str | Sequence[str],
        *,
        key: str,
        text: str,
        timeout: float | None = None,
        **options: Unpack[RequestOptions],
    ) -> Approval:
        """Asks, and waits until the request has ended. See `Conclave.request_approval`."""
        return await self._run(self._calls.request(to, key, text, timeout, options))

    async def submit_approval(
        self, to: str | Sequence[str], *, key: str, text: str, **options: Unpack[RequestOptions]
    ) -> Approval | None:
        """Asks, and returns `None` while the request is open. See `Conclave.submit_approval`."""
        return await self._run(self._calls.submit(to, key, text, options))

    async def withdraw_approval(self, key: str, *, note: str | None = None) -> Approval:
        """Ends an open request. See `Conclave.withdraw_approval`."""
        return await self._run(self._calls.withdraw(key, note))

    async def find_approval(self, key: str) -> FoundApproval | None:
        """Returns the approval that has a key, or `None`. See `Conclave.find_approval`."""
        return await self._run(self._calls.find(key))

    async def list_approvals(
        self,
        *,
        status: Status | None = None,
        to: str | None = None,
        since: datetime | None = None,
        until: datetime | None = None,
    ) -> AsyncIterator[ListedApproval]:
        """Yields the agent's approvals. See `Conclave.list_approvals`."""
        pages = Paginator(status, to, since, until)
        while pages.has_more:
            for row in await self._run(pages.next()):
                yield row

    async def aclose(self) -> None:
        """Closes the connections. Open requests stay open."""
        if self._owns_http:
            await self._http.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def _run(self, call: Call[_T]) -> _T:
        result: Response | ConclaveError | None = None
        while True:
            try:
                step = call.send(result)
            except StopIteration as end:
                value: _T = end.value
                return value
            result = await self._perform(step)

    async def _perform(self, step: Send | Sleep) -> Response | ConclaveError | None:
        if isinstance(step, Sleep):
            await asyncio.sleep(step.seconds)
            return None
        try:
            return await self._attempt(step).run_async(self._http)
        except ConclaveError as error:
            return error  # `exchange` logs or raises it.


def _setting(name: str, given: str | None, default: str = "") -> str:
    variable = f"CONCLAVE_{name.upper()}"
    if value := (os.environ.get(variable, "") if given is None else given).strip() or default:
        return value
    raise ConclaveError("invalid-options", f"Pass `{name}`, or set {variable}.")
