//! Lets tests inspect everything that a member has ever locked, staged, signed or voted for, even if it has
//! since been certified.

use super::{unpack_action, verify_row};
use crate::certificates::EvidenceCache;
use crate::engine::protocol::durability::CertificationProgress;
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, MembershipRow};
use crate::store::{Key, Row, Snapshot};
use crate::test_support::{history_versions, registry};

/// Returns `rows` with the lock, staged record and evidence rows that each certified record replaced added
/// back.
///
/// # Panics
/// Panics if a record does not verify against the test Registry.
pub fn restore_replaced_rows(mut rows: Snapshot) -> Snapshot {
    for stored in rows.rows::<MembershipRow>().expect("memberships") {
        let text = stored.canonical_membership.as_bytes();
        let membership = Membership::decode(text, &registry(), &history_versions()).expect("a membership");
        for row in rows
            .rows_with_prefix::<CertifiedRecordRow>(&Key::single(stored.conversation_id))
            .expect("records")
        {
            let action = unpack_action(&row, &membership).expect("an action");
            let unpacked =
                verify_row(&row, action, &membership, &mut EvidenceCache::new(0)).expect("a record");
            let progress = CertificationProgress::from_certificates(
                unpacked.record,
                unpacked.signatures,
                unpacked.votes,
            );
            let mut writes = vec![progress.lock_row().put(), progress.staged_row().put()];
            writes.extend(progress.evidence_rows().iter().map(Row::put));
            rows.apply(&writes);
        }
    }
    rows
}
