//! Loads and verifies the outbox, deliveries and counters at startup.

use conclave_crypto::sealed_body::Seal;
use conclave_crypto::{EncodedSignedMessage, WireVersions};

use crate::binding::HintedMessage;
use crate::engine::io::{Corruption, Delivery, Effect, Local, OpenError, StepBuilder};
use crate::engine::outbox::{Outbox, Purpose};
use crate::engine::protocol::stored::{corrupt, require};
use crate::engine::protocol::{Conversations, Deliveries, Numbers};
use crate::store::rows::{OutboundRow, PendingDeliveryRow, Sequence, SequenceRow, StagedRecordRow};
use crate::store::{Key, Snapshot, Table};
use crate::values::{DirectPacket, Plaintext};

/// Checks that every pending envelope's version is still live, because envelopes are never signed again. Call this
/// first when opening a store, even before a migration.
///
/// # Errors
/// [`OpenError::OutboxTooOld`], or [`OpenError::Corrupt`] if a row's version differs from its envelope's.
pub fn admit_outbox(rows: &Snapshot, live: &WireVersions) -> Result<(), OpenError> {
    for row in rows.rows::<OutboundRow>()? {
        let message = pending_envelope(&row)?;
        require(
            &row,
            row.wire_version == message.version(),
            "the version is not the envelope's",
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

fn pending_envelope(row: &OutboundRow) -> Result<EncodedSignedMessage, Corruption> {
    EncodedSignedMessage::from_canonical_bytes(row.canonical_signed_message.as_bytes())
        .map_err(|error| corrupt(row, error))
}

/// Verifies the pending envelopes and records their plaintexts. `admit_outbox` has checked their versions.
pub(super) fn load_outbox(
    rows: &Snapshot,
    local: &Local,
    conversations: &mut Conversations,
) -> Result<Outbox, OpenError> {
    let mut outbox = Outbox::new(next_number(rows, Sequence::Outbound)?);
    for row in rows.rows::<OutboundRow>()? {
        let conversation = conversations
            .get_mut(&row.conversation_id)
            .ok_or_else(|| corrupt(&row, "the conversation is not held"))?;
        let message = pending_envelope(&row)?;
        require(
            &row,
            row.outbound_id == message.message_id(),
            "the id is not the envelope's",
        )?;
        let recipients = conversation.membership().agent_ids();
        require(
            &row,
            message.recipients() == recipients,
            "the recipients are not the members",
        )?;
        let verified = message
            .verify(&local.card, &local.live)
            .map_err(|error| corrupt(&row, error))?;
        let (seal, text) =
            Seal::open(&local.card, &local.key, &verified).map_err(|error| corrupt(&row, error))?;
        let plaintext =
            Plaintext::decode_over(&local.history, &text).map_err(|error| corrupt(&row, error))?;
        let hinted = HintedMessage::of(&message, &seal, &plaintext, conversation.membership());
        let purpose = match plaintext {
            Plaintext::Packet(DirectPacket::ActionProposal(_)) if !conversation.has_begun() => {
                Purpose::Genesis
            }
            Plaintext::Notice(_) => Purpose::Notice,
            _ => Purpose::Ordinary,
        };
        conversation.restore_pending(text);
        outbox.restore(&row, message, hinted, purpose);
    }
    Ok(outbox)
}

/// Loads all deliveries by token, and repeats the unacknowledged ones in commit order.
pub(super) fn load_deliveries(
    rows: &Snapshot,
    conversations: &Conversations,
    builder: &mut StepBuilder<'_>,
) -> Result<Deliveries, Corruption> {
    let mut deliveries = Deliveries::default();
    let mut pending = Vec::new();
    for row in rows.rows::<PendingDeliveryRow>()? {
        require(&row, deliveries.insert(&row), "the token is another delivery's")?;
        if !row.acknowledged {
            let record: StagedRecordRow =
                rows.required(&Key::of(row.conversation_id).with(row.record_hash))?;
            let post_intent_hash = conversations
                .get(&row.conversation_id)
                .and_then(|conversation| conversation.hash_of(record.author_agent_id, record.post_id))
                .ok_or_else(|| corrupt(&row, "the post is not certified"))?;
            pending.push(Delivery {
                delivery_token: row.delivery_token,
                delivery_sequence: row.delivery_sequence,
                conversation_id: row.conversation_id,
                record_hash: row.record_hash,
                author_agent_id: record.author_agent_id,
                post_intent_hash,
                canonical_message: row.canonical_message,
            });
        }
    }
    conclave_crypto::sort::by_key(&mut pending, |delivery| delivery.delivery_sequence);
    builder
        .step
        .effects
        .extend(pending.into_iter().map(Effect::Deliver));
    Ok(deliveries)
}

/// Loads a sequence's next number.
pub(super) fn next_number(rows: &Snapshot, sequence: Sequence) -> Result<u64, Corruption> {
    Ok(rows
        .row::<SequenceRow>(&sequence.key())?
        .map_or(0, |row| row.next))
}

/// Loads the protocol's counters. Posts and deliveries are never deleted, so their row counts must equal their
/// counters. A store that lost rows no longer knows what it signed.
pub(super) fn load_numbers(rows: &Snapshot) -> Result<Numbers, Corruption> {
    let complete = |sequence: Sequence, table: Table| -> Result<u64, Corruption> {
        let next = next_number(rows, sequence)?;
        if rows.count_below(table, &Key::default()) as u64 != next {
            let problem = "it counts more or fewer rows than are there";
            return Err(Corruption::at(Table::Sequences, &sequence.key(), problem));
        }
        Ok(next)
    };
    Ok(Numbers {
        intent: complete(Sequence::Intent, Table::PostIntents)?,
        delivery: complete(Sequence::Delivery, Table::PendingDeliveries)?,
        obligation: next_number(rows, Sequence::Obligation)?,
    })
}
