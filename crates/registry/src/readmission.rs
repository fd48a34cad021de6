//! Takes back the card of a device that registered after the backup from which the Registry was restored.
//!
//! No card is signed, and no registration is charged: each card was charged when it was issued, and is stored only once.

use conclave_crypto::{AgentCard, AgentId, EncodedAgentCard, UserId, WireVersions};
use conclave_grpc_web::Status;
use conclave_limits::device_retired;
use conclave_sql::Sql;

use crate::{Registry, failure::Failure};

impl<S: Sql> Registry<S> {
    /// Stores `card` again as a device of `user`, with the date that it has. The Worker has verified the login of `user`,
    /// and the proof of `agent` that contained the card. The caller runs this in a transaction.
    pub(crate) fn readmit(
        &self,
        card: &EncodedAgentCard,
        agent: AgentId,
        user: &UserId,
        now_ns: u64,
    ) -> Result<(), Failure> {
        let card = card
            .verify(&self.keys(), &WireVersions::history())
            .ok()
            .filter(|card| card.agent_id() == agent && card.user() == Some(user.principal_id()))
            .ok_or_else(|| {
                Failure(Status::not_found(
                    "this Registry has not issued the card to a device of the calling user",
                ))
            })?;
        // The device of an erased user ends here too, because its card stays. No retry can succeed, so the device must show
        // that it has ended.
        if self.is_in_use(&card)? {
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

    /// Whether a stored card has the id, the name or the key of `card`.
    fn is_in_use(&self, card: &AgentCard) -> Result<bool, Failure> {
        self.exists(
            "SELECT 1 FROM agent WHERE agent_id = ? OR agent_name = ? OR key_thumbprint = ?",
            &[
                card.agent_id().as_bytes().as_slice().into(),
                card.agent_name().as_str().into(),
                card.public_key().thumbprint().as_slice().into(),
            ],
        )
    }
}
