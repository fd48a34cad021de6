//! Bugs that the simulation plants outside the production code, to prove that the checkers detect them.
//!
//! Each bug breaks a platform guarantee or alters a message between components. Bugs inside `topiclog` are
//! planted by the patches in `mutants/backend` instead.

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Bug {
    /// An object sends responses, calls and pushes before its earlier writes are durable.
    OutputGateIgnored,
    /// Neither the output gate nor an explicit `sync` waits for writes to become durable.
    DurabilityRelaxed,
    /// A crash persists only part of a transaction.
    TornTransactions,
    /// A publish of several envelopes to one shard is split into separate publishes.
    PublishSplit,
    /// A repeated page request returns the cached first response.
    PagesCached,
    /// The last allocated id is reported as the closed allocation boundary.
    BoundaryTooHigh,
    /// Pushes omit the id of the previous envelope, so a session cannot detect gaps.
    ChainIgnored,
    /// A publish response reports the time of the response instead of each envelope's stored timestamp.
    MetadataOfTheAnswer,
    /// A publish that failed with OUT_OF_RANGE is stored later.
    StoredAfterOutOfRange,
    /// Alarms never fire.
    AlarmsForgotten,
    /// A coordinator treats a failed prepare as successful and commits the publish.
    DecideBeforeAllPrepared,
    /// A coordinator treats a failed apply as successful and deletes its decision record.
    DecisionDroppedEarly,
    /// A coordinator reports a publish as aborted while it is still pending.
    PendingAnsweredAborted,
    /// A participant shard stores its local time instead of the publish's timestamp.
    ServerTimePerShard,
    /// A publish's expected-head precondition is not checked.
    HeadIgnored,
    /// A stream's registration takes effect only after the topics' heads have been read, so the stream misses
    /// the next push.
    TargetBeforeRegistration,
    /// A session does not re-register with a shard that has restarted.
    ReintroduceIgnored,
    /// A shard treats a failed hand-over to the Dispatcher as successful and deletes its queued push events.
    HandOverAssumed,
}
