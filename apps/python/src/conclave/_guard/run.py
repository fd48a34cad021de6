"""Learns whether a LangGraph run can pause, and when it fails. LangGraph has no public API for either."""

import inspect
from collections.abc import Callable
from contextlib import AsyncExitStack
from functools import partial
from typing import Any

from anyio import to_thread
from langchain_core.runnables import RunnableConfig
from langgraph.errors import GraphBubbleUp

from .._receipt.approval import Approval
from .call import Gate


class Run:
    """The run of the outermost graph, as one guarded call sees it."""

    def __init__(self, config: RunnableConfig) -> None:
        self._gate = Gate()
        self._withdraw: Callable[[], object] = lambda: None
        self._loops = [_loop_of(config)]
        while self._loops[-1].is_nested:
            self._loops.append(_loop_of(self._loops[-1].config))
        if isinstance(stack := self._loops[-1].stack, AsyncExitStack):
            stack.push_async_exit(lambda *ending: to_thread.run_sync(self._on_exit, *ending))
        else:
            stack.push(self._on_exit)

    def can_pause(self) -> bool:
        """A subgraph with `checkpointer=False` starts anew at each resume, though its tasks get the parent's saver."""
        return all(loop.checkpointer is not None for loop in self._loops)

    def ask(self, submit: Callable[[], Approval | None], withdraw: Callable[[], object]) -> Approval | None:
        """Submits a new request, unless the run has failed. If the run fails later, it withdraws the request."""
        self._withdraw = withdraw
        return self._gate.send(submit)

    def _on_exit(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, Exception) and not isinstance(error, GraphBubbleUp):
            self._gate.close()
            self._withdraw()


def _loop_of(task: RunnableConfig) -> Any:
    """Returns the `PregelLoop` that runs this task."""
    call = task["configurable"]["__pregel_call"]
    while not isinstance(call, partial):
        # A node's `timeout` wraps it.
        call = inspect.getclosurevars(call).nonlocals["call"]
    return call.keywords["schedule_task"].__self__
