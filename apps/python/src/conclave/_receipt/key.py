"""An Ed25519 key that accepts exactly the signatures that a receipt may have."""

from dataclasses import dataclass

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from .._encoding import canonical, decode_base64url, digest, encode_base64url

_GROUP_ORDER = 2**252 + 27742317777372353535851937790883648493
_PRIME = 2**255 - 19
_Y_OF_ORDER_8 = 0x05FC536D880238B13933C6D305ACDFD5F098EFF289F4C345B027B2C28F95E826
_YS_OF_SMALL_ORDER = {0, 1, _PRIME - 1, _Y_OF_ORDER_8, _PRIME - _Y_OF_ORDER_8}


@dataclass(frozen=True)
class Key:
    """The 32 bytes of a public key. Bytes that are no good point have signed nothing."""

    raw: bytes

    def fingerprint(self) -> bytes:
        """Returns the 16 bytes that name a Registry with this first key."""
        return self._thumbprint()[:16]

    def has_signed(self, message: bytes, signature: bytes) -> bool:
        """Checks a signature. OpenSSL may accept points of small order, so they are refused here first."""
        point, scalar = signature[:32], int.from_bytes(signature[32:], "little")
        if len(signature) != 64 or scalar >= _GROUP_ORDER or _is_weak(point) or _is_weak(self.raw):
            return False
        try:
            Ed25519PublicKey.from_public_bytes(self.raw).verify(signature, message)
        except (InvalidSignature, ValueError):
            return False
        return True

    def has_signed_text(self, message: bytes, signature: str) -> bool:
        """Checks a signature that is in base64url."""
        try:
            return self.has_signed(message, decode_base64url(signature))
        except ValueError:
            return False

    def has_signed_jws(self, media_type: str, header: str, payload: str, signature: str) -> bool:
        """Checks a JWS, whose header must name this key and the media type, and nothing else."""
        key_id = "urn:ietf:params:oauth:jwk-thumbprint:sha-256:" + encode_base64url(self._thumbprint())
        expected = encode_base64url(canonical({"alg": "Ed25519", "kid": key_id, "typ": media_type}))
        return header == expected and self.has_signed_text(f"{header}.{payload}".encode(), signature)

    def _thumbprint(self) -> bytes:
        return digest({"crv": "Ed25519", "kty": "OKP", "x": encode_base64url(self.raw)})


def _is_weak(point: bytes) -> bool:
    y = int.from_bytes(point, "little") % 2**255
    return y >= _PRIME or y in _YS_OF_SMALL_ORDER
