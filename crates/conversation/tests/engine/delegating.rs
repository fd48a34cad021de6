//! Tests that a store whose records are verified in batches opens exactly when it opens without them.

use conclave_conversation::engine::{Context, Engine, Local, OpenError, RecordBatch, RecordChecker, Startup};
use conclave_conversation::store::rows::{CertifiedRecordRow, PackedAction, PackedRecord, StatementForm};
use conclave_conversation::store::{Key, Read, Row, Snapshot, Table};
use conclave_crypto::hook::verifications;
use conclave_crypto::randomness::SeededRandomness;

use super::world::World;

/// A store with a direct conversation and six posts among four, and the second of those. That one is too old for the engine
/// to keep its evidence in memory. Also returns its author's index.
fn long_store() -> (Local, Snapshot, CertifiedRecordRow, usize) {
    let mut world = World::new(4);
    let everyone = world.everyone();
    world.send(0, &world.membership(&[0, 1]), "direct");
    for _ in 0..6 {
        world.send(0, &everyone, "text");
        world.settle();
    }
    let rows = world.members[1].store.snapshot();
    let record = rows.row(&CertifiedRecordRow::key_of(*everyone.conversation_id(), 1));
    let author = everyone.index_of(&world.members[0].id()).unwrap();
    (world.members[1].local(), rows, record.unwrap().unwrap(), author)
}

/// Delegates all records, read in pages of `page_rows`.
fn delegate_all<'a>(
    local: &Local,
    rows: &'a Snapshot,
    page_rows: usize,
) -> Result<(Startup<'a>, Vec<RecordBatch>), OpenError> {
    let (mut startup, mut batches) = (Startup::begin(local.clone(), rows)?, Vec::new());
    let records = rows.read(&Read::Prefix(Table::CertifiedRecords, Key::default()));
    for mut page in records.chunks(page_rows) {
        while let Some(batch) = startup.delegate(&mut page)? {
            batches.push(batch);
        }
    }
    Ok((startup, batches))
}

fn finishes(startup: Startup<'_>) -> bool {
    let randomness = &mut SeededRandomness::new(1);
    startup
        .finish(Context {
            now_ms: 0,
            randomness,
        })
        .is_ok()
}

/// Whether the store opens if only its valid batches are confirmed.
pub(crate) fn opens_in_batches(local: &Local, rows: &Snapshot) -> bool {
    let Ok((mut startup, batches)) = delegate_all(local, rows, 3) else {
        return false;
    };
    let mut checker = RecordChecker::default();
    for batch in batches {
        if checker.check(batch.bytes(), &local.history).is_ok() {
            startup.confirm(batch);
        }
    }
    finishes(startup)
}

/// Opens the store in both ways, which must agree.
fn opens(local: &Local, rows: &Snapshot) -> bool {
    let randomness = &mut SeededRandomness::new(1);
    let is_open = Engine::open(
        local.clone(),
        rows,
        Context {
            now_ms: 0,
            randomness,
        },
    )
    .is_ok();
    assert_eq!(opens_in_batches(local, rows), is_open);
    is_open
}

fn with(rows: &Snapshot, record: &CertifiedRecordRow, change: impl FnOnce(&mut PackedRecord)) -> Snapshot {
    let (mut rows, mut record) = (rows.clone(), record.clone());
    change(&mut record.packed);
    rows.apply(&[record.put()]);
    rows
}

// CONV-G09, CONV-G11
#[test]
fn an_old_record_needs_its_author_and_both_quorums() {
    let (local, rows, record, author) = long_store();
    let opens_with = |change: &dyn Fn(&mut PackedRecord)| opens(&local, &with(&rows, &record, change));
    let other = (author + 1) % 4;
    assert!(opens_with(&|packed| drop((
        packed.signatures.remove(other),
        packed.votes.pop()
    ))));
    assert!(!opens_with(&|packed| drop(packed.signatures.remove(author))));
    assert!(!opens_with(&|packed| packed
        .signatures
        .retain(|held| [author, other].contains(&held.member.into()))));
    assert!(!opens_with(&|packed| packed.votes.truncate(2)));
}

// CONV-G11
#[test]
fn each_statement_of_an_old_record_must_verify_even_beyond_the_quorum() {
    let (local, rows, record, _) = long_store();
    let opens_with = |change: &dyn Fn(&mut PackedRecord)| opens(&local, &with(&rows, &record, change));
    for member in 0..4 {
        assert!(!opens_with(
            &|packed| packed.votes[member].form = packed.signatures[member].form.clone()
        ));
        assert!(!opens_with(
            &|packed| packed.signatures[member].form = packed.votes[member].form.clone()
        ));
    }
    assert!(!opens_with(
        &|packed| packed.votes[0].form = packed.votes[1].form.clone()
    ));
    assert!(!opens_with(&|packed| packed.votes[3].member = 4));
    assert!(!opens_with(
        &|packed| packed.votes[3].form = StatementForm::Text(b"{}".to_vec())
    ));
}

// CONV-G11
#[test]
fn the_content_of_an_old_record_must_be_what_was_signed() {
    let (local, rows, record, _) = long_store();
    let spoilt = with(&rows, &record, |packed| {
        let PackedAction::Post(post) = &mut packed.action else {
            panic!("a later post is packed")
        };
        let text = post.windows(7).position(|bytes| bytes == br#":"text""#).unwrap();
        post[text + 2] = b'n';
    });
    assert!(!opens(&local, &spoilt));
    let (_, batches) = delegate_all(&local, &spoilt, 100).expect("the chain alone looks right");
    let check = |batch: &RecordBatch| {
        RecordChecker::default()
            .check(batch.bytes(), &local.history)
            .err()
    };
    let keys: Vec<_> = batches.iter().filter_map(check).map(|found| found.key).collect();
    assert_eq!(keys, [record.key().to_string()]);
}

// CONV-G09
#[test]
fn a_checker_verifies_every_signature_and_a_startup_needs_every_verdict() {
    let (local, rows, ..) = long_store();
    let (mut startup, mut batches) = delegate_all(&local, &rows, 100).unwrap();
    batches.sort_by_key(RecordBatch::records);
    assert_eq!(
        batches.iter().map(RecordBatch::records).collect::<Vec<_>>(),
        [1, 6]
    );
    let (batch, mut checker) = (batches.remove(1), RecordChecker::default());
    let before = verifications();
    assert_eq!(checker.check(batch.bytes(), &local.history), Ok(()));
    assert_eq!(
        verifications() - before,
        4 + 6 * 8,
        "four cards, and eight statements a record"
    );
    let cut_short = &batch.bytes()[..batch.bytes().len() - 1];
    assert!(checker.check(cut_short, &local.history).is_err());
    startup.confirm(batch);
    assert_eq!(startup.progress(), (6, 7));
    assert!(!finishes(startup));
}
