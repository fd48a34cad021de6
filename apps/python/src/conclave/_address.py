"""Parses the deployment's address, and refuses one that would show the secret to the network."""

import ipaddress
import re

import httpx

from ._errors import ConclaveError


def parse_address(text: str) -> httpx.URL:
    """Accepts HTTPS, and plain HTTP for this machine. No error quotes the text, which may contain a password."""
    try:
        url = httpx.URL(text)
    except httpx.InvalidURL:
        url = httpx.URL()
    if url.scheme not in ("http", "https") or not url.host or re.search("[?#@]", text):
        raise ConclaveError("invalid-options", "`url` must be an address such as https://shop.example/conclave.")
    if url.scheme == "http" and not is_loopback(url):
        message = "`url` must start with https://, unless it is this machine. Plain HTTP would expose the secret."
        raise ConclaveError("invalid-options", message)
    return url


def is_loopback(url: httpx.URL) -> bool:
    """Whether the host is a loopback address, or a name that RFC 6761 reserves for one."""
    try:
        return ipaddress.ip_address(url.host).is_loopback
    except ValueError:
        return url.host.split(".")[-1] == "localhost"
