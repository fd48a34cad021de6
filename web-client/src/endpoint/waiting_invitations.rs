//! Turns the engine's list of invitations awaiting the host application's decision into events, emitted when
//! an invitation starts or stops waiting.

use conclave_conversation::values::ConversationId;

use crate::events::Event;

/// The invitations that have been reported as awaiting a decision. Each is kept with its event, because the
/// engine no longer knows an invitation's members once it has dropped the invitation.
#[derive(Default)]
pub(super) struct WaitingInvitations(Vec<(ConversationId, Event)>);

impl WaitingInvitations {
    /// Replaces the tracked invitations with `waiting`, which pairs each id with a function that builds its
    /// event. Emits events for the invitations that have started waiting, and then for those that have
    /// stopped.
    pub(super) fn update(
        &mut self,
        waiting: impl Iterator<Item = (ConversationId, impl FnOnce() -> Option<Event>)>,
        mut emit: impl FnMut(&Event),
    ) {
        let mut ended = std::mem::take(&mut self.0);
        for (id, describe) in waiting {
            if let Some(index) = ended.iter().position(|(reported, _)| *reported == id) {
                self.0.push(ended.remove(index));
            } else if let Some(event) = describe() {
                emit(&event);
                self.0.push((id, event));
            }
        }
        for (_, mut event) in ended {
            if let Event::Invitation { is_waiting, .. } = &mut event {
                *is_waiting = false;
            }
            emit(&event);
        }
    }

    /// Stops tracking an invitation that the engine has unloaded. Emits no event, because the invitation is
    /// still waiting in the store.
    pub(super) fn unload(&mut self, id: &ConversationId) {
        self.0.retain(|(reported, _)| reported != id);
    }
}
