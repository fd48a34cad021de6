//! Tests how commits are persisted to the tables. A commit must need few writes, survive a restart, and check
//! the fence (a stored counter that detects a second writer).

use conclave_conversation::store::rows::OutboundRow;
use conclave_conversation::store::transition::{
    AcknowledgeDelivery, CompleteOutbound, EnqueueOutbound, MergeEvidence, StartOutbound,
};
use conclave_conversation::store::{
    FlushMode, Key, LiveRows, MirroredRows, RowWrite, Snapshot, Table, Transition, TransitionRejection,
};
use conclave_conversation::test_support::sample_rows::*;
use proptest::prelude::*;

/// A simulated database: the persisted tables, and the rows that the store owner mirrors in memory.
#[derive(Clone, Default)]
struct Database {
    tables: Snapshot,
    live: MirroredRows,
}

impl Database {
    /// Creates a database with one certified record and an empty journal.
    fn new() -> Self {
        let mut database = Database::default();
        database.commit(&certified_genesis(), FlushMode::Now);
        database
    }

    /// Commits `batch`, and returns the table that each resulting write went to.
    fn commit(&mut self, batch: &[Transition], flush: FlushMode) -> Vec<Table> {
        let (commit, writes) = self.live.decide(batch, &self.tables, flush).unwrap();
        self.tables.apply(&writes);
        self.live.apply(commit);
        writes.iter().map(|write| write.target().0).collect()
    }

    fn restart(&mut self) {
        let mut tables = self.tables.clone();
        let records = self.tables.keys(Table::CertifiedRecords);
        records.for_each(|key| drop(tables.remove(Table::CertifiedRecords, key)));
        self.live = MirroredRows::new(tables).unwrap();
    }

    fn stored_envelopes(&self) -> usize {
        self.tables.keys(Table::OutboundMessages).count()
    }
}

fn complete_transition(number: u64) -> Transition {
    let outbound_id = outbound(number).outbound_id;
    CompleteOutbound {
        conversation_id: id(CONVERSATION),
        outbound_sequence: number,
        outbound_id,
    }
    .into()
}

#[test]
fn commits_for_a_post_write_only_two_journal_rows_and_the_certified_record() {
    let mut database = Database::new();
    let a = record(HEAD, "a", OTHER, "post 1");
    let merge = |evidence| {
        Transition::from(MergeEvidence {
            evidence,
            previous_record_hash: HEAD.map(id),
        })
    };
    let signing = [
        lock_transition(HEAD, "a").into(),
        merge(evidence(a.action_hash, LOCAL)),
        enqueue_transition(0).into(),
    ];
    let voting = [
        complete_transition(0),
        stage_transition(&a, 1).into(),
        merge(evidence(a.record_hash, LOCAL)),
        enqueue_transition(1).into(),
    ];
    let certifying = [
        complete_transition(1),
        certify_transition(&a, 1, delivery(1)).into(),
    ];
    let journal = Table::Journal;
    for batch in [&signing[..], &voting] {
        assert_eq!(database.live.required_reads(batch).len(), 1);
        assert_eq!(database.commit(batch, FlushMode::WhenDue), [journal, journal]);
    }
    assert_eq!(
        database.commit(&certifying, FlushMode::WhenDue),
        [Table::CertifiedRecords, journal, journal]
    );
    assert_eq!(
        database.commit(&certifying, FlushMode::WhenDue),
        [],
        "a repetition writes nothing"
    );
    let acknowledging = AcknowledgeDelivery {
        conversation_id: id(CONVERSATION),
        ordinal: 1,
        delivery_token: id("dlv_1"),
    };
    assert_eq!(
        database.commit(&[acknowledging.into()], FlushMode::WhenDue),
        [Table::CertifiedRecords, journal],
        "an acknowledgment raises the fence, and does not rewrite the journal"
    );
    database.restart();
    let mut flushed = database.commit(&[], FlushMode::Now);
    flushed.sort();
    flushed.dedup();
    assert_eq!(flushed, [Table::ConversationState, Table::Sequences, journal]);
}

#[test]
fn journaled_changes_are_flushed_to_their_tables_when_large_or_old() {
    let mut database = Database::new();
    let large = |number| {
        let canonical_signed_message = "x".repeat(40_000);
        EnqueueOutbound {
            outbound: OutboundRow {
                canonical_signed_message,
                ..outbound(number)
            },
        }
        .into()
    };
    database.commit(&[large(0)], FlushMode::WhenDue);
    assert_eq!(database.stored_envelopes(), 0);
    database.commit(&[large(1)], FlushMode::WhenDue);
    assert_eq!(database.stored_envelopes(), 2);
    database.commit(&[enqueue_transition(2).into()], FlushMode::WhenDue);
    assert_eq!(database.stored_envelopes(), 2);
    for number in 3..3 + 64 {
        database.commit(
            &[enqueue_transition(number).into(), complete_transition(number)],
            FlushMode::WhenDue,
        );
    }
    assert_eq!(database.stored_envelopes(), 3);
}

#[test]
fn a_stale_writer_is_rejected_after_another_commit_or_after_the_store_is_cleared() {
    let mut database = Database::new();
    let outdated = database.live.clone();
    database.commit(&[lock_transition(HEAD, "a").into()], FlushMode::WhenDue);
    for tables in [database.tables, Snapshot::new()] {
        let rejected = outdated.decide(&[lock_transition(HEAD, "b").into()], &tables, FlushMode::WhenDue);
        assert!(
            matches!(rejected, Err((0, TransitionRejection::ConcurrentWriter))),
            "{rejected:?}"
        );
    }
}

#[test]
fn a_malformed_journal_is_reported_as_corruption_with_its_line_number() {
    let open = |name: &str, text: &str| {
        let table = Table::Journal;
        let key = Key::single(name);
        let bytes = text.into();
        let mut tables = Snapshot::new();
        tables.apply(&[RowWrite::Put { table, key, bytes }]);
        MirroredRows::new(tables)
            .map(drop)
            .map_err(|found| (found.table, found.problem))
    };
    let valid = "[\"sequences\",\"watch\"]\t{}\n[\"outbound_messages\",7]\n";
    assert_eq!(open("changes", valid), Ok(()));
    for line in [
        "[\"outbound_messages\",8]",
        "[]\n",
        "[\"no_table\",1]\n",
        "[\"identity_binding\",1]\n",
        "[\"outbound_messages\",-1]\n",
        "[\"outbound_messages\",9007199254740992]\n",
    ] {
        let problem = "line 3 is malformed".to_owned();
        assert_eq!(
            open("changes", &format!("{valid}{line}")),
            Err((Table::Journal, problem)),
            "{line}"
        );
    }
    assert!(open("commits", "seven").is_err());
}

proptest! {
    // CONV-N01
    #[test]
    fn stored_rows_do_not_depend_on_when_restarts_and_flushes_happen(steps in proptest::collection::vec(any::<(u8, u8, bool)>(), 1..40)) {
        let mut lazy = Database::new();
        let mut eager = Database::new();
        let mut pending = Vec::new();
        let mut next = 0;
        for (what, flushes, restarts) in steps {
            let index = usize::from(what) % pending.len().max(1);
            let transition = match (what % 3, pending.get(index).copied()) {
                (1, Some(number)) => {
                    StartOutbound { conversation_id: id(CONVERSATION), outbound_sequence: number, outbound_id: outbound(number).outbound_id }.into()
                }
                (2, Some(_)) => complete_transition(pending.remove(index)),
                _ => {
                    pending.push(next);
                    next += 1;
                    enqueue_transition(next - 1).into()
                }
            };
            let batch = [transition];
            lazy.commit(&batch, if flushes < 40 { FlushMode::Now } else { FlushMode::WhenDue });
            eager.commit(&batch, FlushMode::Now);
            if restarts {
                lazy.restart();
            }
            prop_assert_eq!(lazy.live.rows(), eager.live.rows());
        }
        lazy.commit(&[], FlushMode::Now);
        for database in [&mut lazy, &mut eager] {
            database.tables.remove(Table::Journal, &Key::single("commits"));
        }
        prop_assert_eq!(lazy.tables, eager.tables);
    }
}
