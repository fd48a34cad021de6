"""A copy of a sample could drift from `apps/approvals/docs/python.md`, so the tests run the page's own text."""

import re
from pathlib import Path
from typing import Any

from conclave import Conclave

GUIDE = (Path(__file__).parents[3] / "apps/approvals/docs/python.md").read_text(encoding="utf-8")


class Sample:
    """Blocks that have run, with the names that the guide leaves to its reader."""

    def __init__(self, labels: str, conclave: Conclave, **names: Any) -> None:
        def pay(*order: object, idempotency_key: str) -> None:
            self.paid.append((*order, idempotency_key))

        self.paid: list[tuple[object, ...]] = []
        self.names: dict[str, Any] = names | {"conclave": conclave, "pay": pay}
        for label in labels.split():
            [code] = re.findall(f"^```python {label}\n(.*?)^```", GUIDE, re.DOTALL | re.MULTILINE)
            exec(code, self.names)
