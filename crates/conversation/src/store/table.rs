//! The names of the tables.

macro_rules! tables {
    ($($(#[$doc:meta])* $table:ident = $name:literal,)+) => {
        /// One table of the endpoint's store.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Table {
            $($(#[$doc])* $table,)+
        }

        impl Table {
            /// Every table, in the order of declaration.
            pub const ALL: [Table; [$($name),+].len()] = [$(Table::$table),+];

            /// Returns the name of the table's object store in the database.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Table::$table => $name,)+
                }
            }
        }
    };
}

tables! {
    /// The store's layout version, in a single row.
    SchemaMeta = "schema_meta",
    /// The agent that this store belongs to, in a single row.
    IdentityBinding = "identity_binding",
    /// The verified membership of each conversation.
    Memberships = "memberships",
    /// Every anchor of each conversation, with its index.
    Anchors = "anchors",
    /// Each conversation's current anchor and head.
    ConversationState = "conversation_state",
    /// The local agent's unfinished posts.
    PostIntents = "post_intents",
    /// The locks: for each conversation, the only action that this endpoint may sign as the successor of the
    /// current head.
    ProposalLocks = "proposal_locks",
    /// Durably stored record cores that are not certified yet.
    StagedRecords = "staged_records",
    /// The signatures and votes for locked actions, staged records and re-anchor candidates.
    ProtocolEvidence = "protocol_evidence",
    /// The certified chain with its evidence and deliveries, keyed by ordinal. This is the only table that is
    /// not kept in memory.
    CertifiedRecords = "certified_records",
    /// The hashes, post ids and send keys of old records, 64 records per row. Written only by a lazy engine.
    RecordPages = "record_pages",
    /// Re-anchor candidates. Written by recovery, and checked before staging or voting for a record.
    Reanchors = "reanchors",
    /// The outbox: signed envelopes that the Router has not confirmed.
    OutboundMessages = "outbound_messages",
    /// Record copies that this endpoint must send to the other members.
    DisseminationObligations = "dissemination_obligations",
    /// The read position of each feed.
    TransportCursors = "transport_cursors",
    /// The secret and the host application's consent for each conversation, pending invitation and contact.
    WatchedConversations = "watched_conversations",
    /// The open post notices: posts by any member that are announced but not yet certified.
    Notices = "notices",
    /// The state of the rate limiters (leaky buckets) of an agent that sleeps when idle, in at most one row.
    /// `debts` is a legacy name.
    Buckets = "debts",
    /// The conversation summaries, their indexes, and each party's usage. Written only by a lazy engine.
    Summaries = "summaries",
    /// The next number of each sequence.
    Sequences = "sequences",
    /// The changes that have not been flushed to their own tables yet, and the commit count. `recent_changes`
    /// is a legacy name.
    Journal = "recent_changes",
    /// The permanently forgotten conversations, and how many of their records are still to be deleted.
    Tombstones = "tombstones",
}

impl Table {
    /// Returns whether most of the table's rows are replaced or deleted in the course of a single post, in
    /// which case changes to them are buffered in [`Table::Journal`]. The rows of such a table must be text
    /// without line breaks.
    pub(super) const fn is_short_lived(self) -> bool {
        matches!(
            self,
            Table::ConversationState
                | Table::PostIntents
                | Table::ProposalLocks
                | Table::StagedRecords
                | Table::ProtocolEvidence
                | Table::OutboundMessages
                | Table::DisseminationObligations
                | Table::TransportCursors
                | Table::Sequences
                | Table::Notices
                | Table::Buckets
                | Table::Summaries
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn table_names_are_unique() {
        let names: BTreeSet<_> = Table::ALL.iter().map(|table| table.name()).collect();
        assert_eq!(names.len(), Table::ALL.len());
    }
}
