//! Verifies the closing lines of an export that has a header: first the other members' signed statements of
//! where the history ends (confirmations), then the exporter's own (the ending), then the timestamp.

use conclave_crypto::timestamp::Timestamp;
use conclave_crypto::user::UserId;
use conclave_crypto::{AgentId, RegistryKeys};
use sha2::{Digest, Sha256};

use super::{CoverLine, ExportLine, ExportProblem};
use crate::binding::{Head, HeadRole, HeadStatement};
use crate::membership::Membership;
use crate::values::RecordHash;

/// A summary of an export's lines so far, against which its closing lines (signed heads and timestamp) are
/// verified.
#[derive(Debug)]
pub(super) struct Cover {
    /// The head's hash after `n` records, indexed by `n`. All are kept because a member may confirm a record
    /// earlier than the exporter's last.
    heads: Vec<RecordHash>,
    file_hash: Sha256,
    signers: Vec<AgentId>,
    users: Vec<UserId>,
    needs_ending: bool,
    needs_timestamp: bool,
}

impl Cover {
    pub(super) fn new(needs_timestamp: bool, users: Vec<UserId>) -> Self {
        Self {
            heads: vec![Head::EMPTY.record_hash],
            file_hash: Sha256::new(),
            signers: Vec::new(),
            users,
            needs_ending: true,
            needs_timestamp,
        }
    }

    /// Records a verified line of any kind.
    pub(super) fn add(&mut self, bytes: &[u8], line: &ExportLine) {
        self.file_hash.update(bytes);
        self.file_hash.update(b"\n");
        if let ExportLine::Record(record) = line {
            self.heads.push(*record.record().hash());
        }
    }

    /// Checks that every user listed in the header has a device among the members.
    pub(super) fn verify_users(&self, membership: &Membership) -> Result<(), ExportProblem> {
        for user in &self.users {
            let principal = Some(user.principal_id());
            if !membership.cards().iter().any(|card| card.user() == principal) {
                return Err(ExportProblem::ForeignUser);
            }
        }
        Ok(())
    }

    /// Returns whether a signed head has been read, after which no more records may follow.
    pub(super) fn is_signed(&self) -> bool {
        !self.signers.is_empty()
    }

    /// Returns whether the export is still missing a closing line that its header promised: the exporter's
    /// signed ending or the timestamp.
    pub(super) fn is_cut(&self) -> bool {
        self.needs_ending || self.needs_timestamp
    }

    pub(super) fn verify(
        &mut self,
        line: &CoverLine,
        membership: &Membership,
        registry: &RegistryKeys,
    ) -> Result<(), ExportProblem> {
        match line {
            CoverLine::Head(role, statement)
                if self.needs_ending && !self.signers.contains(&statement.member) =>
            {
                self.verify_head(*role, statement, membership)?;
                self.signers.push(statement.member);
                self.needs_ending = *role != HeadRole::Exporter;
            }
            CoverLine::Timestamp(timestamp, rotations) if !self.needs_ending && self.needs_timestamp => {
                verify_timestamp(timestamp, rotations, registry)?;
                if self.file_hash.clone().finalize()[..] != timestamp.hash {
                    return Err(ExportProblem::ForeignTimestamp);
                }
                self.needs_timestamp = false;
            }
            _ => return Err(ExportProblem::OutOfOrder),
        }
        Ok(())
    }

    fn verify_head(
        &self,
        role: HeadRole,
        statement: &HeadStatement,
        membership: &Membership,
    ) -> Result<(), ExportProblem> {
        if !statement.verifies(role, membership) {
            return Err(ExportProblem::ForeignEnding);
        }
        let signed = statement.head.records;
        let found = self.heads.len() as u64 - 1;
        if signed > found {
            return Err(ExportProblem::RecordsRemoved { signed, found });
        }
        if self.heads[signed as usize] != statement.head.record_hash
            || (role == HeadRole::Exporter && signed < found)
        {
            return Err(ExportProblem::ForeignEnding);
        }
        Ok(())
    }
}

/// Checks that the timestamp was signed by a key in `registry`, or by a key that `rotations` adds to it.
///
/// # Errors
/// [`ExportProblem::Rotation`] or [`ExportProblem::ForeignTimestamp`].
pub fn verify_timestamp(
    timestamp: &Timestamp,
    rotations: &[u8],
    registry: &RegistryKeys,
) -> Result<(), ExportProblem> {
    let mut keys = registry.clone();
    keys.learn(rotations)?;
    timestamp
        .is_signed_by(&keys)
        .then_some(())
        .ok_or(ExportProblem::ForeignTimestamp)
}
