//! Verifies an exported history independently of the endpoint that stored it ("Persistence and
//! compatibility").
//!
//! Each line is one canonical closed value terminated by a line feed: first the membership descriptor, then
//! the certified records and completed re-anchors in chain order. The only thing trusted is the Registry's
//! key, which must be obtained separately. That key authenticates the agent cards, the members' signatures
//! authenticate the records, and the hashes prove their order.
//!
//! [`MetadataLine`]s before and after the history state where it ends, who attests to that, and when it
//! existed (decision 0039). A file without them is still valid, but proves none of this. An *excerpt*
//! contains only some consecutive records, so its cover lines state only when it existed. A
//! [`Checkpoint`] states when some of the signatures existed.
//!
//! [`ExportVerifier`] reads one line at a time. It keeps one membership, one position, a bounded signature
//! cache, the id and hash of each verified post, and a digest of each of its signatures.

mod checkpoint;
mod error;
mod metadata_line;
mod trailer;

use conclave_crypto::{RegistryKeys, WireVersions};

pub use checkpoint::{
    CHECKPOINT_DIGESTS_MAX, Checkpoint, DatedRecord, SignatureDigest, checkpoint_hash, record_digests,
    stored_digests,
};
pub use error::{ExportError, ExportProblem};
pub use metadata_line::{ExportExtent, MetadataLine};
use trailer::TrailerVerifier;
pub use trailer::{verify_checkpoint, verify_timestamp};

use crate::certificates::EvidenceCache;
use crate::membership::Membership;
use crate::values::{CatchUpItem, ClosedSchemaValue, PLAINTEXT_BYTES_MAX};
use crate::verification::{HistoryPosition, SeenPosts, VerifiedCertifiedRecord, VerifiedCompletedReanchor};

/// The maximum length of a line in an export, in bytes. The value on each line must also fit in a message
/// between members.
pub const EXPORT_LINE_BYTES_MAX: usize = PLAINTEXT_BYTES_MAX;

/// Where in the history an export is allowed to start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportStart {
    /// The export must start at GENESIS, and so contains the whole history up to its last line.
    Genesis,
    /// The export may start at any record or re-anchor, and so may be an excerpt that omits earlier posts.
    Anywhere,
}

/// The content of a verified line of an export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExportLine {
    /// The membership descriptor, which lists the conversation's members.
    Membership,
    /// A certified record that extends the previous line.
    Record(Box<VerifiedCertifiedRecord>),
    /// A completed re-anchor that extends the previous line.
    Reanchor(Box<VerifiedCompletedReanchor>),
    /// A cover line and, if it is a checkpoint, the records that it dates.
    Metadata(Box<MetadataLine>, Vec<DatedRecord>),
}

/// Verifies an export line by line.
#[derive(Debug)]
pub struct ExportVerifier {
    registry: RegistryKeys,
    history: WireVersions,
    start: ExportStart,
    cache: EvidenceCache,
    posts: SeenPosts,
    lines: u64,
    state: VerifierState,
    /// The state for verifying the file's closing lines, or `None` if the file has no header.
    trailer: Option<TrailerVerifier>,
}

#[derive(Debug)]
enum VerifierState {
    /// The membership line has not been read yet.
    Empty,
    /// The membership has been read. The position is `None` until the first record or re-anchor.
    Within(Box<Membership>, Option<HistoryPosition>),
    /// A line failed verification, so all further lines are rejected.
    Rejected,
}

impl VerifierState {
    fn membership(&self) -> Option<&Membership> {
        match self {
            Self::Within(membership, _) => Some(membership),
            Self::Empty | Self::Rejected => None,
        }
    }
}

impl ExportVerifier {
    /// Creates a verifier that trusts the Registry key `registry` and accepts the wire versions in `history`.
    pub fn new(registry: impl Into<RegistryKeys>, history: WireVersions, start: ExportStart) -> Self {
        ExportVerifier {
            registry: registry.into(),
            history,
            start,
            cache: EvidenceCache::default(),
            posts: SeenPosts::default(),
            lines: 0,
            state: VerifierState::Empty,
            trailer: None,
        }
    }

    /// Verifies the next line, without its line feed.
    ///
    /// # Errors
    /// [`ExportError`] gives the line number and the problem. After one error, all further lines are
    /// rejected.
    pub fn verify_line(&mut self, bytes: &[u8]) -> Result<ExportLine, ExportError> {
        let line = self.lines + 1;
        let state = std::mem::replace(&mut self.state, VerifierState::Rejected);
        let (verified, state) = self
            .process_line(bytes, state)
            .map_err(|problem| ExportError { line, problem })?;
        if let Some(cover) = &mut self.trailer {
            cover.add_line(bytes, &verified, state.membership());
        }
        self.lines = line;
        self.state = state;
        Ok(verified)
    }

    /// Checks that the file is complete. `rest` holds any bytes after the last line feed.
    ///
    /// # Errors
    /// [`ExportError`] if the file is empty, contains a rejected line, ends in the middle of a line, or is
    /// missing the closing lines that its header promised.
    pub fn verify_end(&self, rest: &[u8]) -> Result<(), ExportError> {
        let problem = match &self.state {
            VerifierState::Rejected => ExportProblem::Rejected,
            _ if !rest.is_empty() => ExportProblem::EndsWithinLine,
            _ if self.trailer.as_ref().is_some_and(TrailerVerifier::is_truncated) => ExportProblem::Truncated,
            VerifierState::Empty => ExportProblem::Empty,
            VerifierState::Within(..) => return Ok(()),
        };
        let line = self.lines + 1;
        Err(ExportError { line, problem })
    }

    /// Returns the verified membership, or `None` before it has been read or after a line has been rejected.
    pub fn membership(&self) -> Option<&Membership> {
        self.state.membership()
    }

    /// Returns the chain position after the last verified record or re-anchor, or `None` before the first.
    pub fn position(&self) -> Option<&HistoryPosition> {
        match &self.state {
            VerifierState::Within(_, position) => position.as_ref(),
            VerifierState::Empty | VerifierState::Rejected => None,
        }
    }

    fn process_metadata_line(
        &mut self,
        line: &MetadataLine,
        state: &VerifierState,
    ) -> Result<Vec<DatedRecord>, ExportProblem> {
        match (line, state, &mut self.trailer) {
            (
                MetadataLine::Header {
                    registry_key,
                    rotations,
                    extent,
                    allows_checkpoints,
                    users,
                },
                VerifierState::Empty,
                None,
            ) => {
                if *registry_key != self.registry.first() {
                    return Err(ExportProblem::OtherRegistry);
                }
                self.registry.apply_rotations(rotations)?;
                match (extent, self.start) {
                    // The ending counts records from GENESIS, so the file must start there.
                    (ExportExtent::Whole { .. }, _) => self.start = ExportStart::Genesis,
                    (ExportExtent::Excerpt, ExportStart::Anywhere) => {}
                    (ExportExtent::Excerpt, ExportStart::Genesis) => {
                        return Err(ExportProblem::UnexpectedExcerpt);
                    }
                }
                self.trailer = Some(TrailerVerifier::new(*extent, *allows_checkpoints, users.clone()));
                Ok(Vec::new())
            }
            (_, VerifierState::Within(membership, _), Some(cover)) => {
                cover.verify(line, membership, &self.registry)
            }
            _ => Err(ExportProblem::OutOfOrder),
        }
    }

    fn process_line(
        &mut self,
        bytes: &[u8],
        state: VerifierState,
    ) -> Result<(ExportLine, VerifierState), ExportProblem> {
        if bytes.len() > EXPORT_LINE_BYTES_MAX {
            return Err(ExportProblem::TooLong);
        }
        let (membership, position) = match state {
            VerifierState::Rejected => return Err(ExportProblem::Rejected),
            _ if bytes.starts_with(metadata_line::PREFIX.as_bytes()) => {
                let line = MetadataLine::parse(bytes)?;
                let dated = self.process_metadata_line(&line, &state)?;
                return Ok((ExportLine::Metadata(Box::new(line), dated), state));
            }
            VerifierState::Empty => {
                let membership = Membership::decode(bytes, &self.registry, &self.history)?;
                if let Some(cover) = &self.trailer {
                    cover.verify_users(&membership)?;
                }
                return Ok((
                    ExportLine::Membership,
                    VerifierState::Within(Box::new(membership), None),
                ));
            }
            VerifierState::Within(membership, position) => (membership, position),
        };
        let cache = &mut self.cache;
        let (item, before, after) =
            match CatchUpItem::decode_with_versions(&self.history, bytes).map_err(ExportProblem::Item)? {
                CatchUpItem::CertifiedRecord(record) => {
                    let record = VerifiedCertifiedRecord::verify(*record, &membership, cache)?;
                    let before = record.record().position();
                    let after = record.position_after();
                    (ExportLine::Record(Box::new(record)), before, after)
                }
                CatchUpItem::CompletedReanchor(completed) => {
                    let completed = VerifiedCompletedReanchor::verify(*completed, &membership, cache)?;
                    let body = completed.body();
                    let before = HistoryPosition {
                        record_hash: Some(body.selected_record_hash),
                        anchor_hash: body.previous_anchor_hash,
                    };
                    let after = HistoryPosition {
                        anchor_hash: *completed.anchor_hash(),
                        ..before
                    };
                    (ExportLine::Reanchor(Box::new(completed)), before, after)
                }
            };
        let follows = match &position {
            Some(position) => *position == before,
            None => self.start == ExportStart::Anywhere || before.record_hash.is_none(),
        };
        // Check the order only after decoding the line, so that junk appended after the ending or the
        // timestamp is reported as malformed rather than as a post that is out of order.
        if !follows || self.trailer.as_ref().is_some_and(TrailerVerifier::is_closed) {
            return Err(ExportProblem::OutOfOrder);
        }
        if let ExportLine::Record(record) = &item {
            let post = record.record_core().post_intent();
            self.posts.add(post.author_agent_id, post.post_id, post.hash())?;
        }
        Ok((item, VerifierState::Within(membership, Some(after))))
    }
}
