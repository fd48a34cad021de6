"""Runs both clients over real sockets, against servers and proxies that stall, refuse or redirect."""

import os
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Any, TypeAlias

import httpx
import pytest
from fake_worker import DANA, SETTINGS
from test_client import ORDER, Blocking

from conclave import AsyncConclave, Conclave, ConclaveError, File

Answer: TypeAlias = Callable[[socket.socket], object]
Connect: TypeAlias = Callable[..., Conclave]

OPEN = b'HTTP/1.1 200 OK\r\ncontent-length: 17\r\n\r\n{"status":"open"}'
# No test listens on a port below 1024.
CLOSED = "127.0.0.1:2"
# A server that stalls gives up after this time. It is less than the 30 seconds for which a client accepts silence.
STALL_SECONDS = 20


class Network(ExitStack):
    """Starts the servers of one test."""

    def __init__(self) -> None:
        super().__init__()
        self.connections: list[str] = []
        self.test_ended, self.client_left, self.gave_up = threading.Event(), threading.Event(), threading.Event()

    def serve(self, answer: Answer) -> str:
        def handle(connection: socket.socket, *_: object) -> Any:
            self.connections.append(address)
            try:
                answer(connection)
            except OSError:
                self.client_left.set()

        server = ThreadingTCPServer(("127.0.0.1", 0), handle)
        server.daemon_threads, address = True, f"127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=self.enter_context(server).serve_forever, args=(0.01,)).start()
        self.callback(server.shutdown)
        return address

    def stall(self, drip: Callable[[], object] = lambda: None) -> None:
        """Calls `drip` a hundred times a second, until the test ends."""
        for _ in range(STALL_SECONDS * 100):
            if self.test_ended.wait(0.01):
                return
            drip()
        self.gave_up.set()


def reply(response: bytes) -> Answer:
    """Answers each request, and keeps the connection open."""

    def answer(connection: socket.socket) -> None:
        while data := connection.recv(2**16):
            if not data.startswith(b"{"):
                connection.sendall(response)

    return answer


@pytest.fixture(autouse=True)
def network(monkeypatch: pytest.MonkeyPatch) -> Iterator[Network]:
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    with Network() as network:
        yield network
        network.test_ended.set()


@pytest.fixture(params=["sync", "async"])
def connect(request: pytest.FixtureRequest) -> Connect:
    def connect(url: str, has_own_http: bool = False) -> Any:
        settings = SETTINGS | {"url": url}
        if request.param == "sync":
            return Conclave(**settings, http_client=httpx.Client() if has_own_http else None)
        return Blocking(AsyncConclave(**settings, http_client=httpx.AsyncClient() if has_own_http else None))

    return connect


@pytest.fixture(autouse=True)
def one_quick_retry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("conclave._exchange._BACKOFF_SECONDS", [0])


def failure(conclave: Conclave, **options: Any) -> ConclaveError:
    with pytest.raises(ConclaveError) as caught:
        conclave.request_approval(DANA, **ORDER, **options)
    return caught.value


def test_a_client_keeps_no_connection_for_a_fork_or_another_event_loop(connect: Connect, network: Network) -> None:
    conclave = connect(f"http://{network.serve(reply(OPEN))}")
    for _ in range(2):
        assert conclave.submit_approval(DANA, **ORDER) is None
    assert len(network.connections) == 2


@pytest.mark.parametrize("step", ["handshake", "upload", "response", "retry", "poll"])
def test_the_timeout_ends_a_silent_wait(connect: Connect, network: Network, step: str) -> None:
    first = {"retry": b"HTTP/1.1 502 No\r\ncontent-length: 0\r\n\r\n", "poll": OPEN}.get(step)
    answers = [reply(first)] if first else []
    address = network.serve(lambda connection: answers.pop()(connection) if answers else network.stall())
    files = [File("large", bytes(2**23))] if step == "upload" else []
    error = failure(connect(f"{'https' if step == 'handshake' else 'http'}://{address}"), timeout=0.2, files=files)
    assert not network.gave_up.is_set()
    # On a slow machine, no time may be left for the retry.
    assert error.code == "deadline-exceeded" or "status 502" in error.message


@pytest.mark.parametrize("start", [b"HTTP/1.1 200 OK\r\nx: ", b"HTTP/1.1 200 OK\r\n\r\n"], ids=["head", "body"])
def test_the_timeout_closes_a_connection_that_drips(connect: Connect, network: Network, start: bytes) -> None:
    received: list[bytes] = []

    def answer(connection: socket.socket) -> None:
        received.append(connection.recv(1))
        connection.sendall(start)
        network.stall(lambda: connection.sendall(b"x"))

    error = failure(connect(f"http://{network.serve(answer)}"), timeout=0.2)
    assert (error.code, network.gave_up.is_set()) == ("deadline-exceeded", False)
    # On a slow machine, the time may be up before the client sends.
    assert not any(received) or network.client_left.wait(STALL_SECONDS)


def test_the_timeout_ends_a_blocking_dns_lookup(network: Network, monkeypatch: pytest.MonkeyPatch) -> None:
    def look_up(*_: object) -> None:
        network.stall()
        raise socket.gaierror

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    error = failure(Conclave(**SETTINGS), timeout=0.2)
    assert (error.code, network.gave_up.is_set()) == ("deadline-exceeded", False)


@pytest.mark.parametrize(("variable", "host"), [("http_proxy", "127.0.0.1"), ("ALL_PROXY", "localhost")])
def test_no_proxy_gets_a_call_to_this_machine(
    connect: Connect, network: Network, monkeypatch: pytest.MonkeyPatch, variable: str, host: str
) -> None:
    server, proxy = network.serve(reply(OPEN)), network.serve(reply(OPEN))
    monkeypatch.setenv(variable, f"http://{proxy}")
    url = f"http://{server.replace('127.0.0.1', host)}"
    connect(url).submit_approval(DANA, **ORDER)
    with pytest.raises(ConclaveError, match=f"proxy at {proxy}.*invalid-options"):
        connect(url, has_own_http=True).submit_approval(DANA, **ORDER)
    assert network.connections == [server]


@pytest.mark.parametrize("host", ["shop.example", "10.0.0.1", "127.0.0.1.example", "localhost.example", "[::2]"])
def test_plain_http_to_another_machine_is_refused(connect: Connect, host: str) -> None:
    with pytest.raises(ConclaveError, match=r"https://.*invalid-options"):
        connect(f"http://{host}")


def test_an_error_names_the_proxy_without_its_password(
    connect: Connect, network: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    refusing = network.serve(reply(b"HTTP/1.1 407 hunter2\r\ncontent-length: 0\r\n\r\n"))
    for proxy, words in [(CLOSED, "Cannot connect"), (refusing, "407")]:
        monkeypatch.setenv("https_proxy", f"http://user:hunter2@{proxy}")
        message = failure(connect("https://shop.example")).message
        assert f"proxy at {proxy}" in message
        assert words in message
        assert "hunter2" not in message
    assert network.connections == [refusing]


def test_an_error_names_the_port_the_certificate_tls_or_a_redirect(connect: Connect, network: Network) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(Path(__file__).parents[3] / "tests/fixtures/self_signed.pem")
    untrusted = network.serve(lambda connection: tls.wrap_socket(connection, server_side=True))
    redirecting = network.serve(reply(b"HTTP/1.1 302 Go\r\nlocation: https://login.example/?private\r\n\r\n"))
    for url, words, retryable in [
        (f"http://{CLOSED}", f"Cannot connect to the server at {CLOSED}", True),
        (f"https://{untrusted}", "signed certificate", False),
        (f"https://{redirecting}", "TLS", True),
        (f"http://{redirecting}", "redirect to login.example,", False),
    ]:
        error = failure(connect(url))
        assert words in error.message
        assert error.retryable == retryable


def test_an_error_names_a_failed_dns_lookup(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    # With this flag the real resolver fails at once, and asks no name server.
    look_up = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda host, *_: look_up(host, 443, flags=socket.AI_NUMERICHOST))
    assert "DNS has no address for the server at shop.example" in failure(connect("https://shop.example")).message
