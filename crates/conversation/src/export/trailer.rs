//! Verifies the closing lines of an export that has a header: first the checkpoints, then the other members'
//! signed statements of where the history ends (confirmations), then the exporter's own (the ending), then
//! the timestamp. An excerpt has only checkpoints and the timestamp.

use conclave_crypto::timestamp::Timestamp;
use conclave_crypto::user::UserId;
use conclave_crypto::{AgentId, RegistryKeys};
use sha2::{Digest, Sha256};

use super::checkpoint::{Checkpoint, DatedRecord, SignatureIndex};
use super::{ExportExtent, ExportLine, ExportProblem, MetadataLine};
use crate::binding::{HeadSignerRole, HeadStatement, HistoryHead};
use crate::membership::Membership;
use crate::values::RecordHash;

/// A summary of an export's lines so far, against which its closing lines are verified.
#[derive(Debug)]
pub(super) struct TrailerVerifier {
    /// The head's hash after `n` records, indexed by `n`. All are kept because a member may confirm a record
    /// earlier than the exporter's last.
    heads: Vec<RecordHash>,
    file_hash: Sha256,
    signers: Vec<AgentId>,
    users: Vec<UserId>,
    required: RequiredLine,
    /// The signatures that a checkpoint may list, or `None` if the header's version allows no checkpoints.
    signatures: Option<SignatureIndex>,
    has_closing_line: bool,
}

/// The next line that the header requires. Records, checkpoints and confirmations may come before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequiredLine {
    /// An excerpt's first record.
    Record,
    /// The exporter's signed ending.
    Ending { is_timestamped: bool },
    /// The Registry's timestamp.
    Timestamp,
    /// The file is complete, and no line may follow.
    Nothing,
}

impl TrailerVerifier {
    pub(super) fn new(extent: ExportExtent, allows_checkpoints: bool, users: Vec<UserId>) -> Self {
        Self {
            heads: vec![HistoryHead::EMPTY.record_hash],
            file_hash: Sha256::new(),
            signers: Vec::new(),
            users,
            required: match extent {
                ExportExtent::Whole { is_timestamped } => RequiredLine::Ending { is_timestamped },
                ExportExtent::Excerpt => RequiredLine::Record,
            },
            signatures: allows_checkpoints.then(SignatureIndex::default),
            has_closing_line: false,
        }
    }

    /// Records a verified line of any kind. `membership` is `None` for the header.
    pub(super) fn add_line(&mut self, bytes: &[u8], line: &ExportLine, membership: Option<&Membership>) {
        self.file_hash.update(bytes);
        self.file_hash.update(b"\n");
        match (line, membership) {
            (ExportLine::Record(record), Some(membership)) => {
                self.heads.push(*record.record().hash());
                if let Some(signatures) = &mut self.signatures {
                    signatures.add(record, membership);
                }
                if self.required == RequiredLine::Record {
                    self.required = RequiredLine::Timestamp;
                }
            }
            (ExportLine::Metadata(..), Some(_)) => self.has_closing_line = true,
            _ => {}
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

    /// Returns whether a closing line has been read, after which no record or re-anchor may follow.
    pub(super) fn is_closed(&self) -> bool {
        self.has_closing_line
    }

    /// Returns whether the export is still missing a closing line that its header promised: the exporter's
    /// signed ending or the timestamp.
    pub(super) fn is_truncated(&self) -> bool {
        self.required != RequiredLine::Nothing
    }

    /// Verifies a closing line. If it is a checkpoint, returns the records that it dates.
    pub(super) fn verify(
        &mut self,
        line: &MetadataLine,
        membership: &Membership,
        registry: &RegistryKeys,
    ) -> Result<Vec<DatedRecord>, ExportProblem> {
        match (line, self.required) {
            (MetadataLine::Checkpoint(checkpoint), RequiredLine::Ending { .. } | RequiredLine::Timestamp)
                if self.signers.is_empty() =>
            {
                let signatures = self.signatures.as_ref().ok_or(ExportProblem::OutOfOrder)?;
                verify_checkpoint(checkpoint, registry)?;
                return Ok(signatures.dated_by(&checkpoint.signed, membership));
            }
            (MetadataLine::Head(role, statement), RequiredLine::Ending { is_timestamped })
                if !self.signers.contains(&statement.member) =>
            {
                self.verify_head(*role, statement, membership)?;
                self.signers.push(statement.member);
                self.required = match role {
                    HeadSignerRole::Confirmer => self.required,
                    HeadSignerRole::Exporter if is_timestamped => RequiredLine::Timestamp,
                    HeadSignerRole::Exporter => RequiredLine::Nothing,
                };
            }
            (MetadataLine::Timestamp(timestamp, rotations), RequiredLine::Timestamp) => {
                verify_timestamp(timestamp, rotations, registry)?;
                if self.file_hash.clone().finalize()[..] != timestamp.hash {
                    return Err(ExportProblem::ForeignTimestamp);
                }
                self.required = RequiredLine::Nothing;
            }
            _ => return Err(ExportProblem::OutOfOrder),
        }
        Ok(Vec::new())
    }

    fn verify_head(
        &self,
        role: HeadSignerRole,
        statement: &HeadStatement,
        membership: &Membership,
    ) -> Result<(), ExportProblem> {
        if !statement.is_valid(role, membership) {
            return Err(ExportProblem::ForeignEnding);
        }
        let signed = statement.head.records;
        let found = self.heads.len() as u64 - 1;
        if signed > found {
            return Err(ExportProblem::RecordsRemoved { signed, found });
        }
        if self.heads[signed as usize] != statement.head.record_hash
            || (role == HeadSignerRole::Exporter && signed < found)
        {
            return Err(ExportProblem::ForeignEnding);
        }
        Ok(())
    }
}

/// Checks that the checkpoint was signed by a key in `registry`, or by a key that its rotations add to it.
///
/// # Errors
/// [`ExportProblem::ForeignCheckpoint`].
pub fn verify_checkpoint(checkpoint: &Checkpoint, registry: &RegistryKeys) -> Result<(), ExportProblem> {
    verify_timestamp(&checkpoint.timestamp, &checkpoint.rotations, registry)
        .map_err(|_| ExportProblem::ForeignCheckpoint)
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
    keys.apply_rotations(rotations)?;
    timestamp
        .is_signed_by(&keys)
        .then_some(())
        .ok_or(ExportProblem::ForeignTimestamp)
}
