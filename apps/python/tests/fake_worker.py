"""Plays the Worker, its Registry and the approver in memory, so that a test can make each of them lie."""

import base64
import email
import hashlib
import json
from collections.abc import Callable
from typing import Any

import httpx
import rfc8785
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from conclave import Conclave

DANA = "user:dana@example.org"
SECRET = "whsec_" + base64.b64encode(b"the secret of a test, 32 bytes..").decode()
NOW, DEADLINE, LATE = (f"2026-11-0{day}T09:00:00.000Z" for day in (3, 4, 5))


def b64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def sha256(value: Any) -> bytes:
    return hashlib.sha256(rfc8785.dumps(value)).digest()


class Signer:
    def __init__(self, name: str) -> None:
        self.key = Ed25519PrivateKey.from_private_bytes(sha256(name))
        self.jwk = {"crv": "Ed25519", "kty": "OKP", "x": b64(self.key.public_key().public_bytes_raw())}

    def jws(self, media_type: str, value: Any) -> tuple[str, str, str]:
        key_id = "urn:ietf:params:oauth:jwk-thumbprint:sha-256:" + b64(sha256(self.jwk))
        header = b64(rfc8785.dumps({"alg": "Ed25519", "kid": key_id, "typ": media_type}))
        payload = b64(rfc8785.dumps(value))
        return header, payload, b64(self.key.sign(f"{header}.{payload}".encode()))


REGISTRY = Signer("registry")
FINGERPRINT = sha256(REGISTRY.jwk)[:16].hex()
SETTINGS: dict[str, Any] = {
    "url": "https://shop.example/conclave",
    "credential": SECRET,
    "agent": "shop",
    "registry_key": FINGERPRINT,
}


def statement(by: str, **fields: Any) -> dict[str, Any]:
    kind, name = by.split(":", 1)
    signer, agent_id = Signer(by), sha256(by)[:16]
    claims = {
        "agentId": "agt_" + b64(agent_id),
        "agentName": name if kind == "agent" else "u-" + base64.b32encode(agent_id).decode().rstrip("=").lower(),
        "principalId": "prn_" + b64(hashlib.sha256(f"org.social-harness/edge/v2/user\0{name}".encode()).digest()[:16]),
        "publicKey": signer.jwk,
        "issuedAt": NOW.replace(".000", ""),
    }
    protected, encoded, seal = REGISTRY.jws("application/vnd.sharness.agent-card+jws", claims)
    payload = {"version": 1, "at": NOW, "by": by, **fields}
    header, _, signature = signer.jws("application/conclave-approval+jws", payload)
    card = {"payload": encoded, "signatures": [{"protected": protected, "signature": seal}]}
    return {"card": card, "payload": payload, "jws": f"{header}..{signature}"}


def receipt_of(fields: dict[str, Any], outcome: str, edit: Any = None, note: str | None = None) -> str:
    """Signs a request with these fields, the decisions of its first addressees, and the outcome."""
    defaults = {"by": "agent:shop", "to": [DANA], "key": "order-7", "text": "Buy?", "input": None, "need": 1}
    asked: dict[str, Any] = defaults | {"editable": None, "files": []} | fields
    request = statement(kind="request", expiresAt=DEADLINE, salt="A" * 22, **asked)
    request_hash = b64(sha256(request["payload"]))
    verdict = {"approved": "approve", "edited": "approve", "rejected": "reject"}.get(outcome)
    decisions = [
        statement(by, kind="decision", request=request_hash, verdict=verdict, edit=edit, note=note)
        for by in asked["to"][: asked["need"] if verdict == "approve" else 1]
        if verdict
    ]
    end = statement(
        asked["by"],
        kind="outcome",
        at=LATE if outcome == "expired" else NOW,
        request=request_hash,
        outcome=outcome,
        decisions=[b64(sha256(decision["payload"])) for decision in decisions],
        note=None if verdict else note,
    )
    rest = {"registryKey": REGISTRY.jwk["x"], "rotations": "", "timestamp": None}
    return rfc8785.dumps({"request": request, "decisions": decisions, "outcome": end, **rest}).decode()


def read_request(request: httpx.Request) -> tuple[dict[str, Any], list[Any]]:
    """Returns the JSON of a POST, and the bytes of its files."""
    media_type = request.headers["content-type"]
    if media_type == "application/json":
        return json.loads(request.content), []
    form = email.message_from_bytes(f"content-type: {media_type}\r\n\r\n".encode() + request.content)
    parts: list[Any] = [part.get_payload(decode=True) for part in form.walk() if part.get_filename()]
    return json.loads(parts[0]), parts[1:]


def id_of(key: str) -> str:
    return b64(sha256(key))


class FakeWorker:
    """Keeps requests by their key. `faults` replace its next answers."""

    def __init__(self) -> None:
        self.received: list[httpx.Request] = []
        self.requests: dict[str, dict[str, Any]] = {}
        self.states: dict[str, str | None] = {}
        self.faults: list[httpx.Response | Exception] = []
        self.on_wait: Callable[[str], None] = lambda key: None
        self.transport = httpx.MockTransport(self._answer)
        self._ends: dict[str, dict[str, str]] = {}

    def client(self) -> Conclave:
        return Conclave(**SETTINGS, http_client=httpx.Client(transport=self.transport))

    def open_keys(self) -> list[str]:
        return [key for key in list(self.requests) if key not in self._ends]

    def end(self, key: str, outcome: str = "approved", edit: Any = None, note: str | None = None) -> None:
        self._ends[key] = {"status": outcome, "receipt": receipt_of(self.requests[key], outcome, edit, note)}

    def _answer(self, request: httpx.Request) -> httpx.Response:
        self.received.append(request)
        if self.faults:
            if isinstance(fault := self.faults.pop(0), Exception):
                raise fault
            return fault
        if request.url.path.endswith("/find"):
            self.on_wait(key := request.url.params["key"])
        elif request.url.path.endswith("/withdraw"):
            body, _ = read_request(request)
            if (key := body["key"]) in self.open_keys():
                self.end(key, "withdrawn", note=body["note"])
        else:
            body, contents = read_request(request)
            files = [
                {**file, "size": len(data), "sha256": hashlib.sha256(data).hexdigest()}
                for file, data in zip(body["files"] or [], contents, strict=True)
            ]
            fields = {name: body[name] for name in ("key", "text", "input", "need", "editable")}
            fields |= {"to": sorted(body["to"]), "files": files}
            self.states[key := body["key"]] = body["state"]
            if self.requests.setdefault(key, fields) != fields:
                return httpx.Response(409, json={"code": "idempotency-conflict", "message": "No.", "retryable": False})
        if key not in self.requests:
            return httpx.Response(404, json={"code": "not-found", "message": "No.", "retryable": False})
        return httpx.Response(200, json={"id": id_of(key), "key": key, "status": "open"} | self._ends.get(key, {}))
