"""Finds the arguments that a tool would ignore. A model that sends `dry_run` must not believe in a dry run."""

from collections.abc import Callable
from functools import reduce
from typing import Any, TypeAlias

from pydantic import ValidationError

from .arguments import members_of
from .call import RefusedError

Path: TypeAlias = tuple[str | int, ...]


def refuse_unknown(paths: list[Path]) -> None:
    """Raises `RefusedError` with these arguments' names, if there are any."""
    if names := sorted(f"`{'.'.join(map(str, path))}`" for path in paths):
        raise RefusedError(f"It does not have these arguments: {', '.join(names)}.")


def unknown_to_pydantic(validate: Callable[..., Any], validated: Any) -> list[Path]:
    """Validates again with `extra="forbid"`, and returns the extra fields that `validated` has not kept."""
    try:
        validate(extra="forbid")
    except ValidationError as error:
        kinds = ("extra_forbidden", "unexpected_keyword_argument")
        return [one["loc"] for one in error.errors() if one["type"] in kinds and not _has(validated, one["loc"])]
    return []


def _has(value: Any, path: Path) -> bool:
    for step in path[:-1]:
        # Pydantic's path also names the branch of a union, which is no member.
        value = members_of(value).get(step, value)
    return path[-1] in members_of(value)


def unknown_to_schema(root: dict[str, Any], schemas: list[Any], value: Any) -> list[Path]:
    """Returns the members that none of `schemas` declares or expressly allows. `root` resolves their references."""
    branches = [branch for schema in schemas for branch in _branches(root, schema)]
    is_closed = isinstance(value, dict) and any("properties" in one for one in branches)
    found: list[Path] = []
    for key, member in members_of(value).items():
        if inner := [schema for one in branches if (schema := _member_schema(one, key)) is not False]:
            found += [(key, *path) for path in unknown_to_schema(root, inner, member)]
        elif is_closed:
            found.append((key,))
    return found


def _member_schema(schema: dict[str, Any], key: str | int) -> Any:
    if isinstance(key, int):
        return schema.get("items", False)
    return schema.get("properties", {}).get(key, schema.get("additionalProperties", False))


def _branches(root: dict[str, Any], schema: Any) -> list[dict[str, Any]]:
    if not isinstance(schema, dict):
        return []
    parts = [part for word in ("allOf", "anyOf", "oneOf") for part in schema.get(word, [])]
    if schema.get("$ref", "").startswith("#"):
        parts.append(reduce(_follow, schema["$ref"].split("/")[1:], root))
    return [schema, *(branch for part in parts for branch in _branches(root, part))]


def _follow(node: Any, step: str) -> Any:
    return node[int(step) if isinstance(node, list) else step]
