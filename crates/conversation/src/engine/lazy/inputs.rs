//! Tells the conversation cache about events outside it: webhooks, push subscriptions and the host's reads.
//!
//! A webhook loads nothing at once. It only makes its conversation due, so a flood of webhooks cannot fill the memory.

use conclave_crypto::base64url;

use super::cache::Resident;
use crate::binding::{Invitation, InvitationError};
use crate::engine::Engine;
use crate::engine::io::{ResidenceInput, StepBuilder};
use crate::store::rows::{Index, SummaryRow};
use crate::values::ConversationId;

impl Engine {
    pub(crate) fn on_residence_input(&mut self, input: ResidenceInput, builder: &mut StepBuilder<'_>) {
        let (Some(residence), instance) = (&mut self.residence, self.shared.instance()) else {
            return;
        };
        match input {
            ResidenceInput::Load(id) => drop(self.need(&id, builder)),
            ResidenceInput::LoadAddress(address) => {
                for id in residence.ids() {
                    let resident = residence.get_mut(&id);
                    if let Some(resident) =
                        resident.filter(|here| here.summary().is_some_and(|row| row.address == address))
                    {
                        resident.on_use(builder.now_ms);
                    }
                }
                self.need_all(Index::Address(&address), builder);
            }
            ResidenceInput::News { topic, position } => {
                let is_read = |row: &SummaryRow| {
                    instance.is_some()
                        && row.read_to.instance == instance
                        && (1..=row.read_to.position).contains(&position)
                };
                let noted = residence.on_news(&topic, position, &is_read, builder);
                let _ = self.or_stop(noted);
            }
            ResidenceInput::Subscribed(topics) => {
                for topic in topics {
                    residence.on_subscribed(&topic, builder.now_ms);
                }
            }
            ResidenceInput::Gap { until_ms } => residence.on_gap(until_ms),
        }
    }

    /// A loaded conversation's stay, if the engine is lazy.
    pub(crate) fn resident(&mut self, id: &ConversationId) -> Option<&mut Resident> {
        self.residence.as_mut()?.get_mut(id)
    }

    /// Anybody can compute a conversation's id, so only a member's invitation may have it loaded.
    pub(crate) fn require_member(&self, invitation: &Invitation) -> Result<(), InvitationError> {
        let id = &invitation.conversation_id;
        let unloaded = self
            .residence
            .as_ref()
            .filter(|residence| residence.get(id).is_none());
        // The load reports a summary that cannot be read.
        let Some(Ok(Some(summary))) = unloaded.map(|residence| residence.summary(id)) else {
            return Ok(());
        };
        if !summary
            .keys
            .contains(&base64url::encode(invitation.sender_key.as_bytes()))
        {
            return Err(InvitationError::NotAMember);
        }
        invitation.verify_signature(&self.shared.local_id())
    }
}
