"""Coordinates the guarded calls of one LangGraph task. A `ToolNode` runs all calls of a turn in one task."""

import asyncio
import itertools
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from weakref import WeakKeyDictionary

from langchain_core.runnables import RunnableConfig

from .call import key_of

_LOCK = threading.Lock()
_BY_TASK: WeakKeyDictionary[object, dict[int, "Siblings"]] = WeakKeyDictionary()
_JOINED: ContextVar["Siblings | None"] = ContextVar("conclave_siblings", default=None)


class Siblings:
    """The calls of one attempt to run a task. A resume or a retry of the task starts with none."""

    def __init__(self) -> None:
        self._keys: set[str] = set()
        self._ends: list[asyncio.Event] = []

    @staticmethod
    def of(config: RunnableConfig, attempt: int) -> "Siblings":
        """Returns the same object to all calls of this attempt."""
        # LangGraph makes this function for one run of one task, so the entry is freed with it.
        task = config["configurable"]["__pregel_read"]
        with _LOCK:
            return _BY_TASK.setdefault(task, {}).setdefault(attempt, Siblings())

    @contextmanager
    def take_key(self, identity: tuple[str | None, ...]) -> Iterator[str]:
        """Numbers equal calls, so that each has its own key. A call that raises frees its key for a retry."""
        candidates = (key_of(*identity, number) for number in itertools.count())
        with _LOCK:
            self._keys.add(key := next(one for one in candidates if one not in self._keys))
        try:
            yield key
        except BaseException:
            self._keys.remove(key)
            raise

    @asynccontextmanager
    async def join(self) -> AsyncIterator[None]:
        """Holds a call's interrupt or error back until the other calls have ended.

        `asyncio.gather` ends the task at the first exception, which would cut off an approved tool halfway.
        """
        if _JOINED.get() is self:
            # One guarded tool calls another, which must not wait for its caller.
            yield
            return
        self._ends.append(end := asyncio.Event())
        token = _JOINED.set(self)
        try:
            yield
        except Exception:
            end.set()
            for other in self._ends:
                await other.wait()
            raise
        finally:
            end.set()
            _JOINED.reset(token)
