"""Runs the clients with their own connections, against a server that would keep each one open."""

import asyncio
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import pytest
from fake_worker import DANA, SETTINGS

from conclave import AsyncConclave, Conclave


class Server(ThreadingHTTPServer):
    connections = 0

    def verify_request(self, request: Any, client_address: Any) -> bool:
        self.connections += 1
        return True

    def settings(self) -> dict[str, Any]:
        return SETTINGS | {"url": f"http://127.0.0.1:{self.server_port}"}


class AlwaysOpen(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.wfile.write(b'HTTP/1.1 200 OK\r\ncontent-length: 17\r\n\r\n{"status":"open"}')


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with Server(("127.0.0.1", 0), AlwaysOpen) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def test_a_client_keeps_no_connection_that_a_fork_would_share(server: Server) -> None:
    with Conclave(**server.settings()) as conclave:
        for _ in range(2):
            conclave.submit_approval(DANA, key="order-7", text="Buy?")
    assert server.connections == 2


def test_an_async_client_works_in_one_event_loop_after_another(server: Server) -> None:
    conclave = AsyncConclave(**server.settings())
    for _ in range(2):
        assert asyncio.run(conclave.submit_approval(DANA, key="order-7", text="Buy?")) is None
