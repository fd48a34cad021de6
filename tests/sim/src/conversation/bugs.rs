//! Bugs planted in the engine's environment, which the checkers must detect. Bugs inside the engine itself
//! are patches in `mutants/`.

/// A bug that the simulation plants in the store, the network or the Router.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Bug {
    /// A commit is reported as durable too early, so a crash can lose it.
    DurabilityRelaxed,
    /// A step's effects are executed even though its commit did not complete.
    EffectsBeforeCommit,
    /// A crash persists only the first few transitions of a commit.
    TornTransactions,
    /// A feed resumes after the last delivered message instead of after the durable cursor.
    CursorBeforeEffects,
    /// Messages reach one member out of order.
    OrderOfItsOwn,
    /// The Router accepts a message but drops it.
    AcceptedNotOrdered,
    /// The envelopes of a conversation's latest post expire instead of being retained.
    LatestPostExpires,
    /// A re-anchor does not release the lock taken under the old anchor.
    LockSurvivesReanchor,
    /// A re-anchor releases a lock, but leaves its signatures, staged record and votes in the store.
    ReleasedLockKeepsEvidence,
    /// A lock moves to another action, but only one signature of the certificate is stored.
    SupersedeWithoutCertificate,
    /// Only the author sends its copy of a record.
    OnlyAuthorShares,
    /// A member ignores catch-up requests while it is recovering.
    AnswersWaitForRecovery,
    /// A feed without a cursor is read from the end of the topic instead of from the start.
    TopicReadFromHead,
    /// An empty conversation restarts under a new anchor, but its old signatures stay in the store.
    RestartKeepsSignatures,
    /// A message that arrived with a false hint is marked as seen, so the genuine message is dropped.
    FalseHintHidesMessage,
    /// A post notice is delivered only if the post has been proposed, so queued posts are not announced.
    NoticeOnlyForFrontPost,
    /// The cursor advances past a received post notice, but the notice is not stored.
    CursorWithoutNotice,
    /// A member ignores post notices while it is recovering.
    NoticesIgnoredInRecovery,
    /// A proposal is rejected if its content differs from the post notice that announced it.
    NoticeDecidesLock,
    /// Nudges do not wake sleeping members.
    NoNudge,
    /// A sleeping agent also nudges the other members whenever it resends a message.
    NudgeWithResend,
    /// A sleeping agent's daily alarm fires only once.
    AlarmNotSetAgain,
    /// A lazy engine's host drops webhooks while the engine is open, wrongly assuming that an open engine
    /// reads every topic.
    WebhookDroppedWhileOpen,
    /// A lazy engine's host reports push subscriptions that it has not created.
    SubscriptionNotMade,
    /// A lazy engine's host never runs its sweep.
    NoSweep,
    /// A lazy engine's host does not set an alarm for pending work.
    NoAlarm,
    /// A lazy engine's host drops a delivery whose sequence number is lower than that of an earlier delivery.
    OlderDeliveryDropped,
    /// A commit that changes a conversation summary does not update the usage rows.
    UsageNotStored,
}
