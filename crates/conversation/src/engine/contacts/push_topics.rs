//! Decides which topics may wake the local agent with a push (decision 0062).
//!
//! The backend cannot check an envelope's push flags, so every member of a subscribed topic can wake the
//! subscriber.

use conclave_crypto::{AgentCard, AgentKey, invitation_topic};

use super::ContactTracker;
use crate::binding::PushKey;
use crate::engine::topics::{WatchedConversation, WatchedConversationTable};
use crate::membership::Membership;

/// The kind of receiver that a push wakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushReceiver {
    /// A person. Every push shows a notification, so only conversations chosen by the person or by a contact
    /// may trigger one.
    Person {
        /// Whether an invitation from anyone triggers a push. One from a known user always does.
        wants_invitations: bool,
    },
    /// A program. Every conversation that it reads may wake it, because it must sign and vote there and a
    /// push disturbs no one.
    Program,
}

/// A topic to include in a push subscription.
pub struct PushTopic {
    /// The topic's bytes.
    pub topic: Vec<u8>,
    /// The key that lets the backend skip pushes for the agent's own posts. On the invitation topic, it
    /// enables the allowlist of inviters.
    pub key: Option<PushKey>,
}

impl ContactTracker {
    /// Lists the topics that wake `receiver`. Strangers' conversations come last, so a limit on subscriptions
    /// drops them first. See [`Engine::push_topics`](crate::engine::Engine::push_topics) for `wants_push`.
    pub(crate) fn push_topics(
        &self,
        receiver: PushReceiver,
        wants_push: impl Fn(&Membership) -> Option<bool>,
        topics: &WatchedConversationTable,
        key: &AgentKey,
    ) -> Vec<PushTopic> {
        let mut list = self.invitation_topics(receiver, key);
        let waking = topics
            .iter()
            .filter(|watched| self.should_send_push(receiver, wants_push(watched.membership()), watched));
        for id in topics.sort_by_priority(waking.map(WatchedConversation::id).collect()) {
            if let Some(keys) = topics.get(&id).and_then(WatchedConversation::keys) {
                list.push(PushTopic {
                    topic: keys.topic().as_bytes().to_vec(),
                    key: Some(PushKey::derive(key, &keys.topic())),
                });
            }
        }
        list
    }

    /// Returns the invitation topic and, for a person, the allowlist topics that identify whose invitations
    /// trigger a push.
    ///
    /// A known user's new device does not share a topic with us yet, so only the backend can distinguish its
    /// invitation from a stranger's without waking the browser.
    fn invitation_topics(&self, receiver: PushReceiver, key: &AgentKey) -> Vec<PushTopic> {
        let topic = invitation_topic::for_agent(self.local_id).to_vec();
        let PushReceiver::Person { wants_invitations } = receiver else {
            return vec![PushTopic { topic, key: None }];
        };
        let key = PushKey::for_topic(key, &topic);
        let anybody = wants_invitations.then_some(None);
        let mut list = Vec::new();
        for user in anybody
            .into_iter()
            .chain(self.tracker.known_users_with_quota().map(Some))
        {
            let topic = invitation_topic::allowlist_topic(key.as_bytes(), user).to_vec();
            list.push(PushTopic { topic, key: None });
        }
        if !list.is_empty() {
            let key = Some(key);
            list.insert(0, PushTopic { topic, key });
        }
        list
    }

    fn should_send_push(
        &self,
        receiver: PushReceiver,
        choice: Option<bool>,
        watched: &WatchedConversation,
    ) -> bool {
        let is_welcome =
            || !watched.is_from_stranger() && self.blocked_member(watched.membership()).is_none();
        // Skip conversations between the user's own devices, which only exchange copies of what that user
        // wrote.
        let peers_user = watched.peer(&self.local_id).and_then(AgentCard::user);
        let is_own = peers_user.is_some() && peers_user == self.own_user;
        watched.should_read()
            && !is_own
            && (receiver == PushReceiver::Program || choice.unwrap_or_else(is_welcome))
    }
}
