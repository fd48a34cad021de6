"""Stores the guarded calls of a LangGraph thread, and withdraws the requests of those that the thread abandons."""

import threading
from collections.abc import Callable, Collection
from typing import Any, Literal, TypeAlias, TypedDict

from anyio import to_thread
from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import (
    BaseCheckpointSaver,
    ChannelVersions,
    Checkpoint,
    CheckpointMetadata,
    CheckpointTuple,
    empty_checkpoint,
)
from typing_extensions import override

from .._client import Conclave
from .call import require_sync, withdraw_abandoned

_NAMESPACE = "conclave"
_CHANNEL = "calls"

Phase: TypeAlias = Literal["asked", "decided", "returned"]


class StoredCall(TypedDict):
    """A call whose step has not ended.

    Attributes:
        value: The request, or in the phase `returned` the tool's result.
        checkpoints: By namespace, the checkpoint at which the call's graph and each of its parents stand.
    """

    phase: Phase
    value: Any
    checkpoints: dict[str, str]


_Calls: TypeAlias = dict[str, StoredCall]


class ApprovalSaver(BaseCheckpointSaver[Any]):
    """Wraps the checkpointer of a graph that has guarded tools. Subagents and subgraphs inherit it.

    It stores what each call has asked. If the thread continues without a paused call, it withdraws the request.

    Args:
        conclave: The client that asks, also for an async graph.
        saver: Your checkpointer. An async one must allow sync calls from other threads, as LangGraph's own do.
    """

    def __init__(self, conclave: Conclave, saver: BaseCheckpointSaver[Any]) -> None:
        self.conclave = require_sync(conclave)
        self._saver = saver
        self._lock = threading.Lock()
        # Delegates the rest of the interface, including the methods that a later LangGraph adds.
        for name in vars(BaseCheckpointSaver).keys() - vars(ApprovalSaver).keys():
            if not name.startswith("_"):
                setattr(self, name, getattr(saver, name))

    @property
    @override
    def config_specs(self) -> list[Any]:
        return self._saver.config_specs

    @override
    def with_allowlist(self, extra_allowlist: Collection[tuple[str, ...]]) -> "ApprovalSaver":
        clone = ApprovalSaver(self.conclave, self._saver.with_allowlist(extra_allowlist))
        clone._lock = self._lock
        return clone

    @override
    def put(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        saved = self._saver.put(config, checkpoint, metadata, new_versions)
        self._close(config, _older_than(saved, self._read(config)))
        return saved

    @override
    async def aput(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        saved = await self._saver.aput(config, checkpoint, metadata, new_versions)
        if calls := _older_than(saved, _calls_in(await self._saver.aget_tuple(_address(config)))):
            # Not asyncio's thread pool: an async checkpointer may need that one while this thread waits for it.
            await to_thread.run_sync(self._close, config, calls)
        return saved

    @override
    def delete_thread(self, thread_id: str) -> None:
        config: RunnableConfig = {"configurable": {"thread_id": thread_id}}
        self._close(config, self._read(config))
        self._saver.delete_thread(thread_id)

    @override
    async def adelete_thread(self, thread_id: str) -> None:
        await to_thread.run_sync(self.delete_thread, thread_id)

    def load_call(self, config: RunnableConfig, key: str) -> StoredCall | None:
        """For the guard: returns what an earlier run of this task has stored."""
        return self._read(config).get(key)

    def store_call(self, config: RunnableConfig, key: str, phase: Phase, value: Any) -> None:
        """For the guard: stores a call until the step of this task ends."""
        call = StoredCall(phase=phase, value=value, checkpoints=config["configurable"]["checkpoint_map"])
        self._update(config, lambda calls: calls | {key: call})

    def _close(self, config: RunnableConfig, calls: _Calls) -> None:
        """Forgets these calls. One that cannot be withdrawn now stays for the next checkpoint."""
        closed = [key for key in calls if calls[key]["phase"] != "asked" or withdraw_abandoned(self.conclave, key)]
        if closed:
            self._update(config, lambda stored: {key: call for key, call in stored.items() if key not in closed})

    def _read(self, config: RunnableConfig) -> _Calls:
        return _calls_in(self._saver.get_tuple(_address(config)))

    def _update(self, config: RunnableConfig, change: Callable[[_Calls], _Calls]) -> None:
        with self._lock:
            last = self._saver.get_tuple(_address(config))
            version = last.checkpoint["channel_versions"][_CHANNEL] if last else None
            checkpoint = empty_checkpoint()
            checkpoint["channel_values"] = {_CHANNEL: change(_calls_in(last))}
            checkpoint["channel_versions"] = {_CHANNEL: self._saver.get_next_version(version, None)}
            metadata = CheckpointMetadata(source="update", step=-1, parents={})
            self._saver.put(_address(config), checkpoint, metadata, checkpoint["channel_versions"])


def _address(config: RunnableConfig) -> RunnableConfig:
    return {"configurable": {"thread_id": str(config["configurable"]["thread_id"]), "checkpoint_ns": _NAMESPACE}}


def _calls_in(saved: CheckpointTuple | None) -> _Calls:
    return dict(saved.checkpoint["channel_values"][_CHANNEL]) if saved else {}


def _older_than(saved: RunnableConfig, calls: _Calls) -> _Calls:
    """Ids grow with time. LangGraph saves in the background, so a call can be newer than the saved checkpoint."""
    namespace, newest = saved["configurable"]["checkpoint_ns"], saved["configurable"]["checkpoint_id"]
    return {key: call for key, call in calls.items() if call["checkpoints"].get(namespace, newest) < newest}
