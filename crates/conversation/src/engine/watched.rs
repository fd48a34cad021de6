//! Keeps one entry for each conversation, request and contact, and tells the shell which topics to read.
//!
//! A contact's entry is that of the direct conversation with it, whether or not this conversation has begun.

use conclave_crypto::{AgentCard, AgentId, AgentKey, base64url, invitation_topic};

use super::announce::Announcing;
use super::effect::Effect;
use super::input::Feed;
use super::run::Engine;
use super::shared::take;
use super::shares::Verdict;
use super::step_builder::StepBuilder;
use super::text::canonical;
use crate::binding::{TopicKeys, TopicSignature};
use crate::membership::Membership;
use crate::store::rows::WatchedConversationRow;
use crate::store::transition::{UnwatchConversation, WatchConversation};
use crate::values::ConversationId;

/// A conversation whose topic the engine reads or may read. It has protocol state only once it is stored.
#[derive(Clone, Debug)]
pub(super) struct Watched {
    /// The stored fields, except for the membership and the topic signatures.
    pub(super) row: WatchedConversationRow,
    pub(super) membership: Membership,
    /// `None` until one of the first two has named the secret.
    pub(super) keys: Option<TopicKeys>,
    /// The other members' verified topic signatures, until the first record is certified.
    pub(super) signatures: Vec<TopicSignature>,
    /// Whether the topic is read. `None` until the end of the step that creates the entry.
    pub(super) verdict: Option<Verdict>,
    /// Whether a stranger began the conversation, and the owner has neither accepted nor answered it.
    pub(super) is_strangers: bool,
    pub(super) announcing: Announcing,
}

impl Watched {
    pub(super) fn new(row: WatchedConversationRow, membership: Membership, key: &AgentKey) -> Self {
        let named = row
            .secret
            .map(|secret| TopicKeys::new(&secret, &row.conversation_id));
        let mut announcing = Announcing::default();
        announcing.due.answer_all = row.owes_secret;
        Watched {
            keys: TopicKeys::derive(&membership, key).or(named),
            row,
            membership,
            signatures: Vec::new(),
            verdict: None,
            is_strangers: false,
            announcing,
        }
    }

    pub(super) fn is_read(&self) -> bool {
        self.verdict == Some(Verdict::Read)
    }

    /// The other member of a direct conversation; `None` for a group.
    pub(super) fn peer(&self, local: &AgentId) -> Option<&AgentCard> {
        match self.membership.cards() {
            [first, second] => Some(if first.agent_id() == *local { second } else { first }),
            _ => None,
        }
    }
}

impl Engine {
    /// The membership of a stored conversation, a request, or the direct conversation with a contact.
    pub fn membership(&self, conversation_id: &ConversationId) -> Option<&Membership> {
        Some(&self.shared.watched.get(conversation_id)?.membership)
    }

    /// A conversation's topic and keys, once the engine has its secret.
    pub fn topic_keys(&self, conversation_id: &ConversationId) -> Option<&TopicKeys> {
        self.shared.watched.get(conversation_id)?.keys.as_ref()
    }

    /// The number of the [`Effect::Watch`] that is in force for a feed, if the feed is read.
    pub fn reading(&self, feed: Feed) -> Option<u64> {
        self.readings.get(&feed).copied()
    }

    /// Returns a conversation's entry, and creates it if necessary. The caller must [`save`](Self::save) a new entry.
    pub(super) fn watch(&mut self, membership: &Membership, beginner: AgentId, now_ms: u64) -> &mut Watched {
        let (id, shared) = (*membership.conversation_id(), &mut self.shared);
        shared.watched.entry(id).or_insert_with(|| {
            let row = WatchedConversationRow::request(id, beginner, take(&mut shared.numbers.watch), now_ms);
            Box::new(Watched::new(row, membership.clone(), &shared.local.key))
        })
    }

    /// Stores an entry. The end of the step decides again which topics to read.
    pub(super) fn save(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let Some(watched) = self.shared.watched.get(id) else {
            return;
        };
        let is_stored = self.conversations.contains_key(id);
        let signatures = watched.signatures.iter();
        builder.commit(WatchConversation {
            watched: WatchedConversationRow {
                canonical_membership: (!is_stored).then(|| canonical(watched.membership.descriptor())),
                topic_signatures: signatures
                    .map(|signature| base64url::encode(&signature.encode()))
                    .collect(),
                ..watched.row.clone()
            },
            forget_cursor: !self.cursors.contains_key(&Feed::Conversation(*id)),
        });
        self.needs_review = true;
    }

    /// Drops the entry of a conversation that is not stored.
    pub(super) fn forget(&mut self, conversation_id: ConversationId, builder: &mut StepBuilder<'_>) {
        assert!(
            !self.conversations.contains_key(&conversation_id),
            "a stored conversation stays"
        );
        self.leave_topic(conversation_id, builder);
        self.shared.watched.remove(&conversation_id);
        builder.commit(UnwatchConversation { conversation_id });
    }

    /// Stops reading a conversation's topic, and forgets how far it was read.
    pub(super) fn leave_topic(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) {
        let feed = Feed::Conversation(id);
        self.backlog.remove(feed);
        self.stop_reading(feed, builder);
        self.cursors.remove(&feed);
    }

    /// Asks the shell to read a feed after its cursor, if the feed is to be read and its topic is known.
    pub(super) fn start_reading(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        let topic = match feed {
            Feed::Invitations => Some(invitation_topic::of(self.shared.local_id).to_vec()),
            Feed::Conversation(id) => {
                let watched = self.shared.watched.get(&id).filter(|watched| watched.is_read());
                watched.and_then(|watched| Some(watched.keys.as_ref()?.topic().as_bytes().to_vec()))
            }
        };
        let (Some(topic), Some(_)) = (topic, self.shared.instance) else {
            return;
        };
        let reading = self.reading(feed).unwrap_or_else(|| take(&mut self.next_reading));
        self.readings.insert(feed, reading);
        let after = self.read_up_to(feed);
        builder.effect(Effect::Watch {
            feed,
            topic,
            after,
            reading,
        });
    }

    pub(super) fn stop_reading(&mut self, feed: Feed, builder: &mut StepBuilder<'_>) {
        if self.readings.remove(&feed).is_some() {
            builder.effect(Effect::Unwatch { feed });
        }
    }

    /// Starts reading conversations and sends what is due in them.
    pub(super) fn open_topics(&mut self, ids: Vec<ConversationId>, builder: &mut StepBuilder<'_>) {
        for id in self.by_priority(ids) {
            let Some(watched) = self.shared.watched.get_mut(&id) else {
                continue;
            };
            watched.announcing.answers = 0;
            if watched.is_read() && !watched.is_strangers {
                self.wake(&id, builder);
            }
            self.start_reading(Feed::Conversation(id), builder);
            self.seek_secret(id, builder);
            self.to_announce.push(id);
        }
    }

    /// Orders conversations: strangers' last, and otherwise the newest first.
    pub(super) fn by_priority(&self, ids: Vec<ConversationId>) -> Vec<ConversationId> {
        let mut ordered: Vec<((bool, u64), ConversationId)> = Vec::new();
        for id in ids {
            let Some(watched) = self.shared.watched.get(&id) else {
                continue;
            };
            let rank = (!watched.is_strangers, watched.row.watch_sequence);
            // Each use of `sort` adds kilobytes to the client.
            ordered.insert(ordered.partition_point(|(other, _)| *other > rank), (rank, id));
        }
        ordered.iter().map(|(_, id)| *id).collect()
    }
}
