"""The subset of JSON Schema that an edit must fit. A general library would also follow `$ref` and run `pattern`."""

from typing import Any

from .._encoding import canonical

_TYPES = {
    type(None): "null",
    bool: "boolean",
    int: "number",
    float: "number",
    str: "string",
    list: "array",
    dict: "object",
}
_MAX_COMPARISONS = 250_000


def can_check(editable: Any, edit: Any) -> bool:
    """Whether the check ends soon. It can compare each value in an edit with each value in the schemas."""
    return _count_values(editable) * _count_values(edit) <= _MAX_COMPARISONS


def allows(schema: Any, value: Any) -> bool:
    """Whether a value fits. A schema that has an unknown or malformed keyword anywhere allows nothing."""
    return _is_schema(schema) and _fits(schema, value)


def _count_values(value: Any) -> int:
    members = list(value.values()) if isinstance(value, dict) else value
    return 1 + (sum(map(_count_values, members)) if isinstance(members, list) else 0)


def _is_schema(schema: Any) -> bool:
    return isinstance(schema, bool) or (isinstance(schema, dict) and all(_is_keyword(*item) for item in schema.items()))


def _is_keyword(keyword: str, argument: Any) -> bool:
    match keyword:
        case "type":
            return all(name in (*_TYPES.values(), "integer") for name in _listed(argument))
        case "enum" | "required":
            return isinstance(argument, list)
        case "anyOf":
            return isinstance(argument, list) and all(map(_is_schema, argument))
        case "properties":
            return isinstance(argument, dict) and all(map(_is_schema, argument.values()))
        case "additionalProperties" | "items":
            return _is_schema(argument)
        case "minimum" | "maximum" | "minLength" | "maxLength" | "minItems" | "maxItems":
            return _TYPES[type(argument)] == "number"
    return keyword in ("const", "$schema", "title", "description")


def _fits(schema: Any, value: Any) -> bool:
    return schema if isinstance(schema, bool) else all(_holds(schema, keyword, value) for keyword in schema)


def _holds(schema: dict[str, Any], keyword: str, value: Any) -> bool:
    argument, kind = schema[keyword], _TYPES[type(value)]
    match keyword, kind:
        case "type", _:
            return kind in _listed(argument) or ("integer" in _listed(argument) and kind == "number" and value % 1 == 0)
        case "const", _:
            return canonical(value) == canonical(argument)
        case "enum", _:
            return canonical(value) in map(canonical, argument)
        case "anyOf", _:
            return any(_fits(choice, value) for choice in argument)
        case "required", "object":
            return all(isinstance(name, str) and name in value for name in argument)
        case "properties", "object":
            return all(_fits(argument.get(name, True), member) for name, member in value.items())
        case "additionalProperties", "object":
            return all(_fits(argument, value[name]) for name in value if name not in schema.get("properties", ()))
        case "items", "array":
            return all(_fits(argument, item) for item in value)
        case (
            ("minimum" | "maximum", "number")
            | ("minLength" | "maxLength", "string")
            | ("minItems" | "maxItems", "array")
        ):
            size = value if kind == "number" else len(value)
            return bool(size >= argument if keyword.startswith("min") else size <= argument)
    return True


def _listed(argument: Any) -> list[Any]:
    return argument if isinstance(argument, list) else [argument]
