//! Readmits a device that the Registry lost in a restore because it registered after the backup was taken.
//! The device presents its original agent card.
//!
//! No new card is signed and the rate limit is not charged: each card was already charged when it was issued,
//! and can only be stored once.

use conclave_crypto::{AgentCard, AgentId, EncodedAgentCard, UserId, WireVersions};
use conclave_grpc_web::Status;
use conclave_limits::device_retired;
use conclave_sql::Sql;

use crate::{Registry, failure::Failure};

impl<S: Sql> Registry<S> {
    /// Stores `card` again as a device of `user`, keeping its original issue date. The Worker must already
    /// have verified the user's login and the proof from `agent` that contained the card. Must be called
    /// inside a transaction.
    pub(crate) fn readmit_device(
        &self,
        card: &EncodedAgentCard,
        agent: AgentId,
        user: &UserId,
        now_ns: u64,
    ) -> Result<(), Failure> {
        let card = card
            .verify(&self.keys(), &WireVersions::for_stored_history())
            .ok()
            .filter(|card| card.agent_id() == agent && card.user() == Some(user.principal_id()))
            .ok_or_else(|| {
                Failure(Status::not_found(
                    "this Registry has not issued the card to a device of the calling user",
                ))
            })?;
        // The card of an erased user's device is kept, so such a device is rejected here too. Retrying can
        // never succeed, so tell the device that it is retired.
        if self.has_conflicting_card(&card)? {
            return Err(Failure(device_retired()));
        }
        if self.is_agent_suspended(agent, card.agent_name(), Some(user))? {
            return Err(Failure(Status::permission_denied(
                "the operator has suspended this device or its user",
            )));
        }
        let issued_seconds = u64::try_from(card.issued_at().unix_seconds()).unwrap_or(0);
        self.store_card(&card)?;
        self.add_device(&card, user, issued_seconds * 1_000, now_ns)
    }

    /// Returns whether a stored agent card already has the same id, name or key as `card`.
    fn has_conflicting_card(&self, card: &AgentCard) -> Result<bool, Failure> {
        self.row_exists(
            "SELECT 1 FROM agent WHERE agent_id = ? OR agent_name = ? OR key_thumbprint = ?",
            &[
                card.agent_id().as_bytes().as_slice().into(),
                card.agent_name().as_str().into(),
                card.public_key().thumbprint().as_slice().into(),
            ],
        )
    }
}
