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

            /// The name of the table's object store in a database.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Table::$table => $name,)+
                }
            }
        }
    };
}

tables! {
    /// Version of the layout. One row.
    SchemaMeta = "schema_meta",
    /// The one agent this store belongs to. One row.
    IdentityBinding = "identity_binding",
    /// The verified membership of each conversation.
    Memberships = "memberships",
    /// Every anchor of each conversation, with its index.
    Anchors = "anchors",
    /// Each conversation's current anchor and head.
    ConversationState = "conversation_state",
    /// The local agent's unfinished posts.
    PostIntents = "post_intents",
    /// The one action this endpoint may sign at each conversation's head.
    ProposalLocks = "proposal_locks",
    /// Durably stored record cores that are not certified yet.
    StagedRecords = "staged_records",
    /// The signatures and votes for those locks and records, and for re-anchor candidates.
    ProtocolEvidence = "protocol_evidence",
    /// The certified chain with its evidence and deliveries, by ordinal. Only this table is not kept in memory.
    CertifiedRecords = "certified_records",
    /// The facts of old records, 64 to a row. Only a lazy engine writes them.
    RecordPages = "record_pages",
    /// Re-anchor candidates. Written by recovery, and checked before staging or voting for a record.
    Reanchors = "reanchors",
    /// The outbox: signed envelopes that the Router has not confirmed.
    OutboundMessages = "outbound_messages",
    /// Record copies that this endpoint must send to the other members.
    DisseminationObligations = "dissemination_obligations",
    /// How far each feed was read.
    TransportCursors = "transport_cursors",
    /// The secret and the owner's consent for each conversation, pending invitation and contact.
    WatchedConversations = "watched_conversations",
    /// The open notices: posts of any member that were announced and are not certified.
    Notices = "notices",
    /// The levels of a sleeping program's leaky buckets. At most one row. The stored name is an older word.
    Buckets = "debts",
    /// Each conversation's summary, the indexes over them, and each party's usage. Only a lazy engine writes them.
    Summaries = "summaries",
    /// The next number of each sequence.
    Sequences = "sequences",
    /// The changes that are not in their own tables yet, and the number of commits. The stored name is an older word.
    Journal = "recent_changes",
    /// The conversations that are forgotten for ever, and how many of their records must still be deleted.
    Tombstones = "tombstones",
}

impl Table {
    /// Whether most rows are replaced or deleted within a post, so that their changes wait in [`Table::Journal`].
    /// The rows of such a table must be text without line breaks.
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
    fn every_table_has_its_own_name() {
        let names: BTreeSet<_> = Table::ALL.iter().map(|table| table.name()).collect();
        assert_eq!(names.len(), Table::ALL.len());
    }
}
