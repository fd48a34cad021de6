"""Turns a tool's validated arguments into JSON to sign, and signed JSON back into arguments."""

from collections.abc import Callable, Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass, fields, is_dataclass
from typing import Any

from pydantic import BaseModel, RootModel
from pydantic_core import to_jsonable_python

from .._encoding import canonical


@dataclass(frozen=True)
class Arguments:
    """The arguments of one call, without those that the framework injects.

    Attributes:
        raw: What the model sent.
        validated: What the tool would get: a dictionary, or one object with fields.
        validate: Validates as the framework does. It raises `ValueError` for bad arguments.
        validate_by_name: The same for JSON that has the fields' names, and not their aliases.
    """

    raw: dict[str, Any]
    validated: Any
    validate: Callable[..., Any]
    validate_by_name: Callable[[dict[str, Any]], Any]

    def to_input(self) -> Any:
        """Returns the JSON to sign. Raises `ValueError` if the tool could not get exactly these values later."""
        value = _to_json(self.validated)
        self.restore(value)
        return value

    def restore(self, signed: Any) -> Any:
        """Returns validated arguments that have the signed values, or raises `ValueError`.

        A field that the tool has gained since the request gets its default.
        """
        fresh = self.validate(deepcopy(self.raw))
        fresh_json = _to_json(fresh)
        if canonical(fresh_json) == canonical(signed):
            return fresh
        restored = self.validate_by_name(deepcopy(_merge(self.raw, fresh_json, signed)))
        _require_signed(_to_json(restored), signed)
        _require_same_classes(restored, self.validated)
        return restored


def members_of(value: Any) -> Mapping[Any, Any]:
    """Returns an object's fields by name, or a list's items by index. Any other value has no members."""
    if isinstance(value, RootModel):
        return members_of(value.root)
    if isinstance(value, BaseModel):
        return dict(iter(value))
    if is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in fields(value)}
    if isinstance(value, list | tuple):
        return dict(enumerate(value))
    return value if isinstance(value, Mapping) else {}


def _to_json(value: Any, path: str = "arguments") -> Any:
    """Reads the fields itself, because a model's serializer can leave a field out, round it or mask it."""
    if hasattr(value, "get_secret_value") or isinstance(value, Iterator):
        raise ValueError(f"`{path}` cannot be shown to a person")
    if isinstance(value, RootModel):
        return _to_json(value.root, path)
    if isinstance(value, BaseModel) or is_dataclass(value):
        value = members_of(value)
    if isinstance(value, Mapping):
        named = {str(_to_json(key, path)): _to_json(item, f"{path}.{key}") for key, item in value.items()}
        if len(named) != len(value):
            raise ValueError(f"`{path}` has two keys that are equal in JSON")
        return named
    if isinstance(value, list | tuple):
        return [_to_json(item, f"{path}.{index}") for index, item in enumerate(value)]
    if isinstance(value, set | frozenset):
        return sorted((_to_json(item, path) for item in value), key=canonical)
    try:
        canonical(leaf := to_jsonable_python(value))
    except ValueError as error:
        raise ValueError(f"JSON cannot carry `{path}` exactly: {error}") from None
    return leaf


def _merge(raw: Any, fresh: Any, signed: Any) -> Any:
    """Returns `signed`, with the model's own value wherever validation turns that into the signed one.

    Otherwise a validator that adds a fee would add it twice.
    """
    if all(isinstance(one, dict) for one in (raw, fresh, signed)):
        common = raw.keys() & fresh.keys()
        return {key: _merge(raw[key], fresh[key], item) if key in common else item for key, item in signed.items()}
    if all(isinstance(one, list) for one in (raw, fresh, signed)) and len(raw) == len(fresh) == len(signed):
        return list(map(_merge, raw, fresh, signed))
    return raw if canonical(fresh) == canonical(signed) else signed


def _require_signed(found: Any, signed: Any, path: str = "arguments") -> None:
    if isinstance(found, dict) and isinstance(signed, dict) and signed.keys() <= found.keys():
        for key, item in signed.items():
            _require_signed(found[key], item, f"{path}.{key}")
    elif isinstance(found, list) and isinstance(signed, list) and len(found) == len(signed):
        for index, item in enumerate(signed):
            _require_signed(found[index], item, f"{path}.{index}")
    elif canonical(found) != canonical(signed):
        raise ValueError(f"the tool's validation changes `{path}`")


def _require_same_classes(found: Any, asked: Any, path: str = "arguments") -> None:
    """Two classes of a union can have equal JSON, and validation by name then picks the first."""
    ours, theirs = members_of(found), members_of(asked)
    if ours and type(found) is not type(asked) and _to_json(found) == _to_json(asked):
        raise ValueError(f"the tool's validation changes the class of `{path}`")
    for key in ours.keys() & theirs.keys():
        _require_same_classes(ours[key], theirs[key], f"{path}.{key}")
