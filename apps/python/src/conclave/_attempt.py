"""Sends one HTTP request within a time limit, and names the obstacle if it fails. Start at `Attempt.run`.

httpx limits only each single read and write, so a server that drips bytes would never time out. Its errors also do not
tell a proxy from the server. So an attempt follows its connection with httpx's `trace` extension.
"""

import asyncio
import contextvars
import queue
import re
import socket
import ssl
import threading
from contextlib import aclosing, closing
from typing import Any

import httpx

from ._errors import ConclaveError
from ._exchange import Response

# A chain of causes may have a cycle.
_MAX_CAUSES = 8


class Attempt:
    """One try of a request. It ends with a `Response` of any status, or raises a `ConclaveError`."""

    def __init__(self, request: httpx.Request, limit_seconds: float) -> None:
        self._request = request
        self._limit_seconds = limit_seconds
        url = request.url
        self._server = f"{url.raw_host.decode()}:{url.port or (443 if url.scheme == 'https' else 80)}"
        self._proxy: str | None = None
        self._socket: socket.socket | None = None
        self._is_abandoned = False

    def run(self, http: httpx.Client) -> Response:
        """Sends from a thread, because nothing can interrupt a blocking DNS lookup."""
        results: queue.SimpleQueue[Response | Exception] = queue.SimpleQueue()

        def send() -> None:
            try:
                results.put(self._send(http))
            except Exception as error:  # noqa: BLE001 - The caller's thread raises it.
                results.put(error)

        threading.Thread(target=contextvars.copy_context().run, args=(send,), name="conclave", daemon=True).start()
        result = None
        try:
            result = results.get(timeout=self._limit_seconds)
        except queue.Empty:
            raise self._timed_out() from None
        finally:
            if result is None:
                self._abandon()
        if isinstance(result, Exception):
            raise result
        return result

    async def run_async(self, http: httpx.AsyncClient) -> Response:
        """Like `run`. Cancelling the request closes its connection."""
        try:
            return await asyncio.wait_for(self._send_async(http), self._limit_seconds)
        except asyncio.TimeoutError:
            raise self._timed_out() from None

    def _send(self, http: httpx.Client) -> Response:
        self._request.extensions["trace"] = self._trace
        try:
            with closing(http.send(self._request, stream=True, follow_redirects=False)) as stream:
                response = _response_of(stream)
                for chunk in stream.iter_bytes():
                    response.add(chunk)
                    if self._is_abandoned:
                        raise self._timed_out()
                return response
        except httpx.RequestError as error:
            raise self._explain(error) from error

    async def _send_async(self, http: httpx.AsyncClient) -> Response:
        async def trace(event: str, info: dict[str, Any]) -> None:
            self._trace(event, info)

        self._request.extensions["trace"] = trace
        try:
            async with aclosing(await http.send(self._request, stream=True, follow_redirects=False)) as stream:
                response = _response_of(stream)
                async for chunk in stream.aiter_bytes():
                    response.add(chunk)
                return response
        except httpx.RequestError as error:
            raise self._explain(error) from error

    def _trace(self, event: str, info: dict[str, Any]) -> None:
        match event.partition(".")[2]:
            case "connect_tcp.started":
                self._check_peer(info["host"], info["port"])
            case "connect_tcp.complete" | "start_tls.complete":
                self._socket = info["return_value"].get_extra_info("socket")
            case "send_request_headers.started":
                if self._is_abandoned:
                    raise self._timed_out()
                # A caller's own client may have been connected already.
                origin = info["request"].url.origin
                self._check_peer(origin.host.decode(), origin.port)

    def _check_peer(self, host: str, port: int) -> None:
        if (peer := f"{host}:{port}") == self._server:
            return
        self._proxy = peer
        if self._request.url.scheme == "http":
            message = f"`http_client` would show the secret to the proxy at {peer}. Add the host of `url` to NO_PROXY."
            raise ConclaveError("invalid-options", message)

    def _abandon(self) -> None:
        """Ends the thread's read or write. A thread that is still connecting will send nothing."""
        self._is_abandoned = True
        try:
            if self._socket is not None:
                # `SSLSocket.shutdown` first turns off encryption, while the thread may still be writing.
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)
        except OSError:
            return  # Expected: the socket is closed already.

    @property
    def _path(self) -> str:
        return f"the server at {self._server}" + (f" through the proxy at {self._proxy}" if self._proxy else "")

    def _timed_out(self) -> ConclaveError:
        message = f"The time ran out while waiting for {self._path}. The same call again resumes the request."
        return ConclaveError("deadline-exceeded", message, retryable=True)

    def _explain(self, error: httpx.RequestError) -> ConclaveError:
        """Quotes no text of httpx or of a proxy, because it may contain a header."""
        peer = f"the proxy at {self._proxy}" if self._proxy else self._path
        retryable = True
        match error, _os_error_of(error):
            case httpx.ProxyError(), _:
                status = found[0] if (found := re.match("[0-9]{3}", str(error))) else "unknown"
                message = f"The call was refused by {peer} (status {status}). Check HTTPS_PROXY and NO_PROXY."
                retryable = status not in ("403", "407")
            case _, ssl.SSLCertVerificationError(verify_message=reason):
                advice = "For a private certificate authority, set SSL_CERT_FILE."
                message, retryable = f"The TLS certificate of {self._path} is refused ({reason}). {advice}", False
            case httpx.ConnectError(), ssl.SSLError():
                message = f"The TLS handshake with {self._path} failed. Check that this port serves HTTPS."
            case _, socket.gaierror():
                message = f"DNS has no address for {peer}. Check the name, and this machine's network."
            case httpx.ConnectError() | httpx.ConnectTimeout(), _ if self._socket is None:
                message = f"Cannot connect to {peer}. Check that it runs, and that no firewall blocks it."
            case _:
                message = f"The connection to {self._path} failed ({type(error).__name__})."
        return ConclaveError("unavailable", message, retryable)


def _response_of(stream: httpx.Response) -> Response:
    if stream.next_request is not None:
        host = stream.next_request.url.netloc.decode()
        advice = "Set `url` to the final address, and let the call pass any login page."
        raise ConclaveError("unknown", f"The response is a redirect to {host}, which is not followed. {advice}")
    return Response(stream.status_code)


def _os_error_of(error: BaseException | None) -> OSError | None:
    for _ in range(_MAX_CAUSES):
        if error is None or isinstance(error, OSError):
            return error
        error = error.__cause__ or error.__context__
    return None
