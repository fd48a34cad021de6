//! Bugs that the simulation plants outside the production code, to prove that the checkers find them.
//!
//! Each one breaks a guarantee of the platform or changes a message between the parts. Bugs inside `topiclog`
//! are the patches in `mutants/backend`.

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Bug {
    /// An object sends answers, calls and pushes before its earlier writes are durable.
    OutputGateIgnored,
    /// Nothing waits for durability, the protocol included.
    DurabilityRelaxed,
    /// A crash keeps a part of a transaction.
    TornTransactions,
    /// A publish of several envelopes to one shard is split into separate publishes.
    PublishSplit,
    /// A repeated page request returns the first response again.
    PagesCached,
    /// The boundary is reported as the last allocated id.
    BoundaryTooHigh,
    /// Pushes claim to continue whatever came before.
    ChainIgnored,
    /// An envelope's time is the time of the answer.
    MetadataOfTheAnswer,
    /// A publish that failed with OUT_OF_RANGE is stored later.
    StoredAfterOutOfRange,
    /// Alarms never fire.
    AlarmsForgotten,
    /// A coordinator takes a failed prepare for a successful one, and decides the publish.
    DecideBeforeAllPrepared,
    /// A coordinator takes a failed apply for a successful one, and drops its decision record.
    DecisionDroppedEarly,
    /// A coordinator answers "aborted" for a publish that it may still decide.
    PendingAnsweredAborted,
    /// A participant stores its own time instead of the time of the publish.
    ServerTimePerShard,
    /// The head that a publish expects is not checked.
    HeadIgnored,
    /// A registration takes effect after its heads were read, so the stream misses the next push.
    TargetBeforeRegistration,
    /// A session does not register again with a shard that has restarted.
    ReintroduceIgnored,
    /// A shard takes a failed hand-over for a successful one, and deletes its rows for push.
    HandOverAssumed,
}
