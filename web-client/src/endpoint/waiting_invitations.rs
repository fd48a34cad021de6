//! The engine lists the invitations that wait for the host's choice, and the host wants an event when a wait begins or ends.

use conclave_conversation::values::ConversationId;

use crate::events::Event;

/// The invitations that were reported as waiting. Each keeps its event, because the engine forgets the members of one that it drops.
#[derive(Default)]
pub(super) struct WaitingInvitations(Vec<(ConversationId, Event)>);

impl WaitingInvitations {
    /// Takes all invitations that wait now, each with a function that describes it. Emits the waits that began, and then those that ended.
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

    /// Drops an invitation without an event: it has left the engine's memory, and goes on waiting in the store.
    pub(super) fn unload(&mut self, id: &ConversationId) {
        self.0.retain(|(reported, _)| reported != id);
    }
}
