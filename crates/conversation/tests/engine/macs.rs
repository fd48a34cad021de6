//! Tests that a startup that relies on MACs accepts exactly the same stores as a full verification (decision
//! 0085).

use conclave_conversation::engine::limits::RETAINED_ACTIONS_MAX;
use conclave_conversation::engine::{Engine, EngineStep, LocalAgent, OpenError, StepContext};
use conclave_conversation::store::rows::{
    CertifiedRecordRow, ChainMac, ConversationStateRow, MacTag, PackedAction, PackedRecord, StatementForm,
};
use conclave_conversation::store::{Key, Row, Snapshot, Transition};
use conclave_conversation::test_support::SECOND_VERSION;
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::test_hook::verification_count;
use conclave_crypto::{WIRE_VERSION, WireVersions};

use super::world::World;

const RETAINED: u64 = RETAINED_ACTIONS_MAX as u64;

/// Makes member 0 send `posts` posts to everyone, each certified before the next is sent.
fn post(world: &mut World, posts: u64) {
    for _ in 0..posts {
        world.send(0, &world.everyone(), "text");
        world.settle();
    }
}

/// Builds a store with a direct conversation and a four-member conversation of six posts. Also returns the
/// second post's record, which the MAC covers, and its author's index in the membership.
fn long_store() -> (LocalAgent, Snapshot, CertifiedRecordRow, usize) {
    let mut world = World::new(4);
    let everyone = world.everyone();
    world.send(0, &world.membership(&[0, 1]), "direct");
    post(&mut world, 6);
    let rows = world.members[1].store.snapshot();
    let record = rows.row(&CertifiedRecordRow::key_for(*everyone.conversation_id(), 1));
    let record: CertifiedRecordRow = record.unwrap().unwrap();
    assert_eq!(conversation_state(&rows, &record).mac.records, 2);
    let author = everyone.index_of(&world.members[0].id()).unwrap();
    (world.members[1].local(), rows, record, author)
}

fn conversation_state(rows: &Snapshot, record: &CertifiedRecordRow) -> ConversationStateRow {
    rows.row(&Key::single(record.conversation_id)).unwrap().unwrap()
}

fn with_full_verification(local: &LocalAgent) -> LocalAgent {
    LocalAgent {
        verify_all: true,
        ..local.clone()
    }
}

fn start(local: &LocalAgent, rows: &Snapshot) -> Result<EngineStep, OpenError> {
    let randomness = &mut SeededRandomness::new(1);
    let context = StepContext {
        now_ms: 0,
        randomness,
    };
    Engine::open(local.clone(), rows, context).map(|(_, step)| step)
}

/// Opens a store twice, relying on its MACs and with full verification, and asserts that the results agree.
pub(crate) fn open_both_ways(local: &LocalAgent, rows: &Snapshot) -> Result<(), OpenError> {
    let opened = start(local, rows).map(drop);
    assert_eq!(start(&with_full_verification(local), rows).map(drop), opened);
    opened
}

fn can_open(local: &LocalAgent, rows: &Snapshot) -> bool {
    open_both_ways(local, rows).is_ok()
}

/// Opens a store, and returns the number of signatures verified and the MACs that the startup stores.
fn startup_cost(local: &LocalAgent, rows: &Snapshot) -> (u64, Vec<ChainMac>) {
    let before = verification_count();
    let transitions = start(local, rows).unwrap().transitions.into_iter();
    let macs = transitions.filter_map(|transition| match transition {
        Transition::PutChainMac(keep) => Some(keep.mac),
        _ => None,
    });
    (verification_count() - before, macs.collect())
}

fn with_mac(rows: &Snapshot, record: &CertifiedRecordRow, mac: ChainMac) -> Snapshot {
    let state = conversation_state(rows, record);
    let mut rows = rows.clone();
    rows.apply(&[ConversationStateRow { mac, ..state }.put()]);
    rows
}

fn with_changed_record(
    rows: &Snapshot,
    record: &CertifiedRecordRow,
    change: impl FnOnce(&mut PackedRecord),
) -> Snapshot {
    let mut rows = rows.clone();
    let mut record = record.clone();
    change(&mut record.packed);
    rows.apply(&[record.put()]);
    rows
}

// CONV-G09, CONV-G11
#[test]
fn an_old_record_is_rejected_without_its_authors_signature_or_either_quorum() {
    let (local, rows, record, author) = long_store();
    let opens_with =
        |change: &dyn Fn(&mut PackedRecord)| can_open(&local, &with_changed_record(&rows, &record, change));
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
fn every_signature_and_vote_in_an_old_record_must_verify_even_beyond_the_quorum() {
    let (local, rows, record, _) = long_store();
    let opens_with =
        |change: &dyn Fn(&mut PackedRecord)| can_open(&local, &with_changed_record(&rows, &record, change));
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
fn startup_rejects_an_old_record_whose_content_was_modified() {
    let (local, rows, record, _) = long_store();
    let spoilt = with_changed_record(&rows, &record, |packed| {
        let PackedAction::Post(post) = &mut packed.action else {
            panic!("a later post is packed")
        };
        let text = post.windows(7).position(|bytes| bytes == br#":"text""#).unwrap();
        post[text + 2] = b'n';
    });
    let Err(OpenError::Corrupt(found)) = open_both_ways(&local, &spoilt) else {
        panic!("the store is not refused as corrupt")
    };
    assert_eq!(found.key, record.key().to_string());
}

// CONV-G11
#[test]
fn startup_fails_if_any_byte_of_a_record_covered_by_the_mac_is_changed() {
    let mut world = World::new(2);
    post(&mut world, RETAINED + 2);
    let local = world.members[0].local();
    let rows = world.members[0].store.snapshot();
    let record = rows.rows::<CertifiedRecordRow>().unwrap().remove(1);
    for index in 0..record.encode().len() {
        let mut spoilt = rows.clone();
        let mut bytes = record.encode();
        bytes[index] ^= 1;
        spoilt.insert(CertifiedRecordRow::TABLE, record.key(), bytes);
        assert!(start(&local, &spoilt).is_err(), "byte {index}");
    }
}

#[test]
fn startup_verifies_the_same_number_of_signatures_after_twenty_posts_as_after_five() {
    let mut world = World::new(4);
    let cost_now =
        |world: &World| startup_cost(&world.members[1].local(), &world.members[1].store.snapshot());
    post(&mut world, 5);
    let (short, _) = cost_now(&world);
    post(&mut world, 7);
    world.restart(1);
    post(&mut world, 8);
    assert_eq!(cost_now(&world), (short, Vec::new()));
}

// CONV-G09
#[test]
fn full_verification_also_checks_the_records_covered_by_the_mac() {
    let (local, rows, ..) = long_store();
    let (covered, _) = startup_cost(&local, &rows);
    // The MAC covers two records, each with four signatures and four votes.
    assert_eq!(
        startup_cost(&with_full_verification(&local), &rows),
        (covered + 2 * 8, Vec::new())
    );
}

#[test]
fn startup_extends_the_mac_to_cover_newly_verified_records() {
    let (local, rows, record, _) = long_store();
    let (covered, _) = startup_cost(&local, &rows);
    let uncovered = with_mac(&rows, &record, ChainMac::default());
    assert_eq!(
        startup_cost(&local, &uncovered),
        (covered + 2 * 8, vec![conversation_state(&rows, &record).mac])
    );
}

// CONV-G11
#[test]
fn an_outdated_mac_does_not_exempt_later_records_from_verification() {
    let mut world = World::new(2);
    let rows_now = |world: &World| world.members[1].store.snapshot();
    post(&mut world, RETAINED + 1);
    let earlier = rows_now(&world).rows::<ConversationStateRow>().unwrap()[0].mac;
    post(&mut world, 2);
    let local = world.members[1].local();
    let rows = rows_now(&world);
    let record = rows.rows::<CertifiedRecordRow>().unwrap().remove(1);
    let rolled_back = with_mac(&rows, &record, earlier);
    let (covered, _) = startup_cost(&local, &rows);
    assert_eq!(
        startup_cost(&local, &rolled_back),
        (covered + 2 * 4, vec![conversation_state(&rows, &record).mac])
    );
    assert!(!can_open(
        &local,
        &with_changed_record(&rolled_back, &record, swap_votes)
    ));
}

fn swap_votes(packed: &mut PackedRecord) {
    let (first, others) = packed.votes.split_first_mut().unwrap();
    std::mem::swap(&mut first.form, &mut others[0].form);
}

// CONV-G11
#[test]
fn an_invalid_mac_falls_back_to_signature_verification_and_is_replaced() {
    let (local, rows, record, _) = long_store();
    let mac = conversation_state(&rows, &record).mac;
    let tag = MacTag::from_bytes([7; 32]);
    let counts = [1, 3, 6, 7, u64::from(u32::MAX)].map(|records| ChainMac { records, ..mac });
    for wrong in [ChainMac { tag, ..mac }].into_iter().chain(counts) {
        let rows = with_mac(&rows, &record, wrong);
        assert_eq!(startup_cost(&local, &rows).1, [mac], "{wrong:?}");
        assert!(
            !can_open(&local, &with_changed_record(&rows, &record, swap_votes)),
            "{wrong:?}"
        );
    }
}

#[test]
fn a_mac_is_specific_to_the_agent_and_its_accepted_wire_versions() {
    let mut world = World::new(2);
    post(&mut world, RETAINED + 1);
    let [one, other] = [0, 1].map(|member| world.members[member].store.snapshot());
    let mac_in = |rows: &Snapshot| rows.rows::<ConversationStateRow>().unwrap()[0].mac;
    assert_ne!(mac_in(&one), mac_in(&other));
    let with_versions = |versions| LocalAgent {
        history: WireVersions::from_slice(versions),
        ..world.members[0].local()
    };
    let fewer = with_versions(&[WIRE_VERSION]);
    let more = with_versions(&[WIRE_VERSION, SECOND_VERSION]);
    let replaced = startup_cost(&fewer, &one).1.len() + startup_cost(&more, &one).1.len();
    assert_eq!(replaced, 1, "the world's MAC is made under one of the two");
}
