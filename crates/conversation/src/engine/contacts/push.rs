//! Decides which topics may wake the local agent with a push (decision 0062).
//!
//! The backend cannot check an envelope's push flags, so every member of a subscribed topic can wake the subscriber.

use conclave_crypto::{AgentCard, AgentKey, invitation_topic};

use super::Contacts;
use crate::binding::PushKey;
use crate::engine::topics::{Topics, Watched};

/// Whom a push wakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushReceiver {
    /// Each push shows a notification, so only conversations that the person or a contact chose may send one.
    Person {
        /// Whether anybody's invitation wakes the person. A known user's always does.
        wants_invitations: bool,
    },
    /// It must sign and vote in every conversation that it reads, and a push disturbs nobody.
    Program,
}

/// A topic to subscribe to.
pub struct PushTopic {
    /// The topic's bytes.
    pub topic: Vec<u8>,
    /// Lets the backend leave out the agent's own posts. On the invitation topic, it turns on the allowlist.
    pub key: Option<PushKey>,
}

impl Contacts {
    /// Lists the topics that wake `receiver`. Strangers' conversations come last, so a limit on subscriptions drops them first.
    pub(crate) fn push_topics(
        &self,
        receiver: PushReceiver,
        topics: &Topics,
        key: &AgentKey,
    ) -> Vec<PushTopic> {
        let mut list = self.invitation_topics(receiver, key);
        let waking = topics.iter().filter(|watched| self.may_wake(receiver, watched));
        for id in topics.by_priority(waking.map(Watched::id).collect()) {
            if let Some(keys) = topics.get(&id).and_then(Watched::keys) {
                list.push(PushTopic {
                    topic: keys.topic().as_bytes().to_vec(),
                    key: Some(PushKey::derive(key, &keys.topic())),
                });
            }
        }
        list
    }

    /// The invitation topic and, for a person, the allowlist of those whose invitations wake her.
    ///
    /// A known user's new device shares no topic with us yet. Only the backend can tell its invitation from a stranger's
    /// without waking the browser.
    fn invitation_topics(&self, receiver: PushReceiver, key: &AgentKey) -> Vec<PushTopic> {
        let topic = invitation_topic::of(self.local_id).to_vec();
        let PushReceiver::Person { wants_invitations } = receiver else {
            return vec![PushTopic { topic, key: None }];
        };
        let key = PushKey::for_topic(key, &topic);
        let anybody = wants_invitations.then_some(None);
        let mut list = Vec::new();
        for user in anybody.into_iter().chain(self.tracker.welcome_users().map(Some)) {
            let topic = invitation_topic::allowing(key.as_bytes(), user).to_vec();
            list.push(PushTopic { topic, key: None });
        }
        if !list.is_empty() {
            let key = Some(key);
            list.insert(0, PushTopic { topic, key });
        }
        list
    }

    fn may_wake(&self, receiver: PushReceiver, watched: &Watched) -> bool {
        let is_welcome = || !watched.is_strangers() && self.blocked_member(watched.membership()).is_none();
        // The devices of one user send each other only copies of what that user wrote.
        let peers_user = watched.peer(&self.local_id).and_then(AgentCard::user);
        let is_own = peers_user.is_some() && peers_user == self.own_user;
        watched.is_read() && !is_own && (receiver == PushReceiver::Program || is_welcome())
    }
}
