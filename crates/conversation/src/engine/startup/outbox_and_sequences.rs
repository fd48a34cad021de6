//! Loads and verifies the outbox and the counters at startup.

use conclave_crypto::sealed_body::SealingMaterial;
use conclave_crypto::{EncodedSignedMessage, WireVersions};

use crate::binding::HintedMessage;
use crate::engine::io::{CorruptRowError, LocalAgent, OpenError};
use crate::engine::outbox::{MessagePurpose, Outbox};
use crate::engine::protocol::stored::{CompletedPosts, corrupt_row_error, require_consistent};
use crate::engine::protocol::{Conversations, SequenceNumbers};
use crate::store::rows::{OutboundRow, SequenceCounterRow, SequenceKind, TombstoneRow};
use crate::store::{Key, Snapshot, Table};
use crate::values::{DirectPacket, Plaintext};

/// Checks that the wire version of every pending envelope is still live, because envelopes are never
/// re-signed. Call this first when opening a store, even before a migration.
///
/// # Errors
/// [`OpenError::OutboxTooOld`], or [`OpenError::Corrupt`] if a row's version differs from its envelope's.
pub fn check_outbox_versions(rows: &Snapshot, live: &WireVersions) -> Result<(), OpenError> {
    for row in rows.rows::<OutboundRow>()? {
        let message = decode_pending_envelope(&row)?;
        require_consistent(
            &row,
            row.wire_version == message.version(),
            "the version does not match the envelope",
        )?;
        if !live.contains(message.version()) {
            return Err(OpenError::OutboxTooOld {
                outbound_id: row.outbound_id,
                version: row.wire_version,
            });
        }
    }
    Ok(())
}

fn decode_pending_envelope(row: &OutboundRow) -> Result<EncodedSignedMessage, CorruptRowError> {
    EncodedSignedMessage::from_canonical_bytes(row.canonical_signed_message.as_bytes())
        .map_err(|error| corrupt_row_error(row, error))
}

/// Loads the outbox and verifies its pending envelopes. `check_outbox_versions` must already have checked
/// their versions.
pub(super) fn load_outbox(
    rows: &Snapshot,
    local: &LocalAgent,
    conversations: &mut Conversations,
) -> Result<Outbox, OpenError> {
    let mut outbox = Outbox::new(load_next_number(rows, SequenceKind::Outbound)?);
    for row in rows.rows::<OutboundRow>()? {
        let (message, hinted, purpose) = load_pending_envelope(&row, local, conversations)?;
        outbox.restore(&row, message, hinted, purpose);
    }
    Ok(outbox)
}

/// Verifies and decrypts one pending envelope, and registers its plaintext with the conversation so that the
/// message is not queued again.
pub(crate) fn load_pending_envelope(
    row: &OutboundRow,
    local: &LocalAgent,
    conversations: &mut Conversations,
) -> Result<(EncodedSignedMessage, HintedMessage, MessagePurpose), CorruptRowError> {
    let conversation = conversations
        .get_mut(&row.conversation_id)
        .ok_or_else(|| corrupt_row_error(row, "the conversation is not stored"))?;
    let message = decode_pending_envelope(row)?;
    require_consistent(
        row,
        row.outbound_id == message.message_id(),
        "the id does not match the envelope",
    )?;
    let recipients = conversation.membership().agent_ids();
    require_consistent(
        row,
        message.recipients() == recipients,
        "the recipients do not match the members",
    )?;
    let verified = message
        .verify(&local.card, &local.live)
        .map_err(|error| corrupt_row_error(row, error))?;
    let (seal, text) = SealingMaterial::open(&local.card, &local.key, &verified)
        .map_err(|error| corrupt_row_error(row, error))?;
    let plaintext = Plaintext::decode_with_versions(&local.history, &text)
        .map_err(|error| corrupt_row_error(row, error))?;
    let hinted = HintedMessage::from_signed(&message, &seal, &plaintext, conversation.membership());
    let purpose = match plaintext {
        Plaintext::Packet(DirectPacket::ActionProposal(_)) if !conversation.has_started() => {
            MessagePurpose::Genesis
        }
        Plaintext::Notice(_) => MessagePurpose::Notice,
        _ => MessagePurpose::Ordinary,
    };
    conversation.restore_pending_message(text);
    Ok((message, hinted, purpose))
}

/// Loads the next value of a stored counter, which is 0 if the counter has no row.
pub(crate) fn load_next_number(rows: &Snapshot, sequence: SequenceKind) -> Result<u64, CorruptRowError> {
    Ok(rows
        .row::<SequenceCounterRow>(&sequence.key())?
        .map_or(0, |row| row.next))
}

/// Loads the protocol's counters, and checks that they match the number of local posts and deliveries in the
/// store, including those counted by tombstones. A mismatch is corruption, because a store that has lost rows
/// no longer knows what it signed.
pub(super) fn load_sequence_numbers(
    rows: &Snapshot,
    completions: &CompletedPosts,
) -> Result<SequenceNumbers, CorruptRowError> {
    let (mut finished, mut delivered) = completions.post_counts();
    for tombstone in rows.rows_with_prefix::<TombstoneRow>(&TombstoneRow::prefix())? {
        finished = finished.saturating_add(tombstone.posts);
        delivered = delivered.saturating_add(tombstone.deliveries);
    }
    let unfinished = rows.count_with_prefix(Table::PostIntents, &Key::default()) as u64;
    let complete = |sequence: SequenceKind, count: u64| -> Result<u64, CorruptRowError> {
        let next = load_next_number(rows, sequence)?;
        if count != next {
            let problem = "it does not match the number of rows";
            return Err(CorruptRowError::at(Table::Sequences, &sequence.key(), problem));
        }
        Ok(next)
    };
    Ok(SequenceNumbers {
        intent: complete(SequenceKind::Intent, finished.saturating_add(unfinished))?,
        delivery: complete(SequenceKind::Delivery, delivered)?,
        obligation: load_next_number(rows, SequenceKind::Obligation)?,
    })
}
