//! Bugs planted around the engine, which the checkers must find. Bugs inside the engine are patches in
//! `mutants/`.

/// A bug that the simulation makes in the store, the network or the Router.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Bug {
    /// A commit counts as durable before it is, and a crash loses it.
    DurabilityRelaxed,
    /// Effects happen although their commit did not.
    EffectsBeforeCommit,
    /// A crash keeps the first transitions of a commit.
    TornTransactions,
    /// A feed resumes after the last delivered message instead of after the durable cursor.
    CursorBeforeEffects,
    /// Messages reach one member out of order.
    OrderOfItsOwn,
    /// The Router accepts a message but drops it.
    AcceptedNotOrdered,
    /// The envelopes of a conversation's latest post expire like any others.
    LatestPostExpires,
    /// A re-anchor does not release the lock taken under the old anchor.
    LockSurvivesReanchor,
    /// A re-anchor releases a lock, but leaves its signatures, staged record and votes in the store.
    ReleasedLockKeepsEvidence,
    /// A lock moves to another action, but only one signature of the certificate is stored.
    SupersedeWithoutCertificate,
    /// Only the author sends its copy of a record.
    OnlyAuthorShares,
    /// A recovering member ignores catch-up requests.
    AnswersWaitForRecovery,
    /// A feed without a cursor begins at the topic's end instead of its start.
    TopicReadFromHead,
    /// An empty conversation begins again under a new anchor, but its old signatures stay in the store.
    RestartKeepsSignatures,
    /// A message that came under a false hint counts as seen, so the true one is dropped.
    FalseHintHidesMessage,
    /// Only a post that is proposed gets a notice.
    NoticeOnlyForFrontPost,
    /// The cursor passes a received notice, but its row is not stored.
    CursorWithoutNotice,
    /// A recovering member ignores notices.
    NoticesIgnoredInRecovery,
    /// A proposal is refused because its content differs from its notice.
    NoticeDecidesLock,
    /// Nudges wake nobody.
    NoNudge,
    /// A program also nudges with the messages that it sends again.
    NudgeWithResend,
    /// A program's daily alarm fires only once.
    AlarmNotSetAgain,
    /// A lazy engine's host takes an open engine for one that reads every topic, and does not pass a webhook
    /// on.
    WebhookDroppedWhileOpen,
    /// That host reports subscriptions that it has not made.
    SubscriptionNotMade,
    /// That host never sweeps.
    NoSweep,
    /// That host sets no alarm for the work that is due.
    NoAlarm,
    /// That host drops a delivery whose number is lower than that of the last one.
    OlderDeliveryDropped,
    /// A commit that changes a summary leaves the usage rows as they were.
    UsageNotStored,
}
