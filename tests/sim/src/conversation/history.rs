//! Records a run's events in order: commits, sent messages, and deliveries to hosts.
//!
//! A message is stored as a summary ([`MessageSummary`]). The actions, records and re-anchors that it refers
//! to are in separate maps.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use conclave_conversation::{
    engine::{Delivery, Feed, RequestId, SendError, SentPost},
    store::{Transition, rows::StagedRecordRow},
    test_support::history_versions,
    values::{
        ActionCore, ActionHash, AnchorBody, AnchorHash, CatchUpItem, ClosedSchemaValue, ConversationId,
        DirectPacket, EvidenceStatement, Plaintext, PostId, RecordCore, RecordHash,
    },
};
use conclave_crypto::{AgentId, MessageId, RouterInstanceId};

use super::{damage::StartupTrial, router::Topic};

/// A record's position: its conversation, predecessor and anchor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot {
    pub(super) conversation: ConversationId,
    /// The preceding record, or `None` for a GENESIS.
    pub(super) previous: Option<RecordHash>,
    pub(super) anchor: AnchorHash,
}

/// The fields of an action that checkers compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Action {
    pub(super) slot: Slot,
    pub(super) author: AgentId,
    pub(super) post: PostId,
}

/// The fields of a re-anchor body that checkers compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reanchor {
    pub(super) previous: AnchorHash,
    pub(super) instance: RouterInstanceId,
}

/// A summary of a message's content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageSummary {
    Proposal(ActionHash),
    Signature {
        signer: AgentId,
        action: ActionHash,
    },
    Copy(RecordHash),
    Vote {
        signer: AgentId,
        record: RecordHash,
    },
    Certified(RecordHash),
    ReanchorVote {
        signer: AgentId,
        anchor: AnchorHash,
    },
    Completed(AnchorHash),
    Request(Option<RecordHash>),
    PageOfRecord(RecordHash),
    PageOfAnchor(AnchorHash),
    Incomplete,
    Notice(PostId),
    /// The message cannot be opened, or is not valid evidence.
    Junk,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RouterLoss {
    Instance,
    Expiry,
}

/// The reason why a host opened its endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WakeCause {
    Post,
    Visit,
    Webhook,
    Alarm,
}

/// A member's view of the first conversation at the end of a visit.
#[derive(Clone, Debug)]
pub(super) struct VisitSnapshot {
    /// The posts that the member displays, whether certified or not.
    pub(super) shown: Vec<PostId>,
    /// The member's own posts that are not certified yet.
    pub(super) unfinished: Vec<PostId>,
    pub(super) is_stored: bool,
    /// Whether the conversation has a first post and is not recovering.
    pub(super) can_send: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Event {
    /// An engine was opened.
    Opened,
    /// An engine crashed or was closed, and lost its non-durable state.
    Crashed,
    /// A host opened its endpoint, or was woken while the endpoint was already open.
    Woken(WakeCause),
    /// A member's visit ended with this view of the conversation.
    Settled(VisitSnapshot),
    /// These transitions were durably committed.
    Durable(Vec<Transition>),
    /// A publish started. Each of its messages follows as a `Left` event.
    Published,
    /// The Router accepted a message.
    Ordered(MessageId),
    /// An envelope was sent or resent.
    Left {
        id: MessageId,
        conversation: ConversationId,
        said: MessageSummary,
    },
    /// A feed entry, either a message or garbage, was passed to the engine.
    Handed {
        feed: Feed,
        instance: RouterInstanceId,
        position: u64,
    },
    /// The engine asked to read a conversation on this topic.
    Reads {
        conversation: ConversationId,
        topic: Topic,
    },
    /// A junk or forged input caused this many transitions and this many calls to the Router or the store.
    Junk { transitions: usize, calls: usize },
    /// The engine stopped because its key is in use elsewhere.
    Retired,
    /// The store failed to open because its key is in use elsewhere.
    StaysRetired,
    /// A feed skipped envelopes that had expired. The engine is not notified.
    Gap(Feed),
    /// The engine applied a record by looking ahead at an envelope that had not been delivered to it yet.
    AppliedEarly(RecordHash),
    /// The engine persisted the intent to send a post and bound it to a post id.
    Bound {
        request: RequestId,
        post: PostId,
        text: String,
    },
    /// A send request succeeded or failed.
    Sent {
        request: RequestId,
        result: Result<SentPost, SendError>,
    },
    /// A conversation started or finished recovering.
    Fenced {
        conversation: ConversationId,
        is_fenced: bool,
    },
    /// The host received a delivery.
    Delivered(Delivery),
    /// The host acknowledged a delivery.
    Acknowledged(String),
    /// The lazy engine loaded a conversation.
    Loaded(ConversationId),
    /// The lazy engine unloaded a conversation. `is_done` means that no work is due within the next day.
    Unloaded {
        conversation: ConversationId,
        is_done: bool,
    },
    /// The lazy engine disagrees with a fully loaded engine opened on the same store.
    Differs {
        what: String,
        lazy: String,
        whole: String,
    },
    /// A fully loaded engine found pending work in a conversation while the lazy engine was idle.
    Overlooked {
        conversation: ConversationId,
        work: &'static str,
    },
    /// A fatal error, such as a rejected commit.
    Broken { what: &'static str, text: String },
}

/// One event with its time and member.
#[derive(Clone, Debug)]
pub(super) struct TimedEvent {
    pub(super) at_us: u64,
    pub(super) member: usize,
    pub(super) event: Event,
}

#[derive(Clone, Debug, Default)]
pub(super) struct FinalState {
    /// Whether the simulation became idle.
    pub(super) is_at_rest: bool,
    /// The number of recovery stages that were needed to finish the run.
    pub(super) stages: usize,
    /// The index of the first event after a stage restarted the Router, if that was needed.
    pub(super) router_restarted_at: Option<usize>,
    /// The reasons why each unfinished conversation is unfinished.
    pub(super) unfinished: BTreeMap<ConversationId, Vec<String>>,
    /// The verified certified records in each member's store, in order, keyed by conversation and member.
    pub(super) chains: BTreeMap<(ConversationId, usize), Vec<StoredRecord>>,
    /// The topic that each member is reading, keyed by conversation and member.
    pub(super) topics: BTreeMap<(ConversationId, usize), Topic>,
    /// Each member's own posts that are persisted but not yet certified.
    pub(super) bound: BTreeMap<usize, Vec<PostId>>,
}

/// A certified record as read from a member's store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoredRecord {
    pub(super) record: RecordHash,
    pub(super) action: ActionHash,
    pub(super) slot: Slot,
    pub(super) author: AgentId,
    pub(super) post: PostId,
    pub(super) text: String,
    pub(super) signers: Vec<AgentId>,
    pub(super) voters: Vec<AgentId>,
}

/// The id and members of a simulated conversation.
#[derive(Clone, Debug)]
pub(super) struct ConversationInfo {
    pub(super) id: ConversationId,
    /// The indexes of the conversation's members.
    pub(super) members: Vec<usize>,
}

/// An envelope that an honest member sent to a conversation's topic.
#[derive(Clone, Debug)]
pub(super) struct Envelope {
    /// The id of the transmission, which stays the same across retries.
    pub(super) id: MessageId,
    pub(super) topic: Topic,
    pub(super) nonce: [u8; 12],
    pub(super) content: [u8; 32],
    /// The digest of the encrypted frame.
    pub(super) frame: [u8; 32],
    pub(super) is_invitation: bool,
}

/// The part of a run after a member's store was copied to a second endpoint.
#[derive(Clone, Debug)]
pub(super) struct CopiedStoreRun {
    /// The endpoints whose state is outdated because the other endpoint with the same key has posted.
    pub(super) outdated: Vec<usize>,
    /// The events after the copy. They are kept separate from the main history, because two endpoints that
    /// share a key do not behave like one honest member.
    pub(super) events: Vec<TimedEvent>,
}

/// The complete record of a simulation run, which the checkers inspect.
#[derive(Debug, Default)]
pub(super) struct History {
    pub(super) agents: Vec<AgentId>,
    /// Whether each member is honest, meaning that it does nothing but run its engine.
    pub(super) honest: Vec<bool>,
    pub(super) conversations: Vec<ConversationInfo>,
    /// The member whose engine loads its conversations on demand.
    pub(super) lazy: Option<usize>,
    /// Whether all members know each other from the start, and have the default quotas.
    pub(super) are_friends: bool,
    /// The real topic of each conversation in which the two members with the lowest ids are both honest.
    pub(super) true_topics: BTreeMap<ConversationId, Topic>,
    /// The topics that strangers computed for the members' conversations.
    pub(super) guessed_topics: BTreeSet<Topic>,
    /// The conversations that appear only in forged invitations.
    pub(super) forged: BTreeSet<ConversationId>,
    pub(super) envelopes: Vec<Envelope>,
    pub(super) copied: Option<CopiedStoreRun>,
    /// The results of starting members on copies of their stores. Most copies are deliberately damaged.
    pub(super) trials: Vec<StartupTrial>,
    /// Whether a fault lost, duplicated or interrupted anything during the run.
    pub(super) is_disturbed: bool,
    /// Whether the run was free of faults and delays until the event with the index `exact_until`, so that
    /// message counts are exact.
    pub(super) is_exact: bool,
    pub(super) exact_until: usize,
    /// Each occasion on which the Router lost envelopes, with the index of the next event.
    pub(super) losses: Vec<(usize, RouterLoss)>,
    /// `has_false_notices` is true if a member publishes false notices. `has_small_quotas` is true if quotas
    /// are so small that notices are dropped.
    pub(super) has_false_notices: bool,
    pub(super) has_small_quotas: bool,
    /// `sleep_until` is the index of the first event after the phase in which members sleep.
    /// `is_disturbed_asleep` is true if anything was lost before then.
    pub(super) sleep_until: usize,
    pub(super) is_disturbed_asleep: bool,
    /// The round-trip time to the Router, if it is the same for every message.
    pub(super) trip_us: Option<u64>,
    pub(super) events: Vec<TimedEvent>,
    pub(super) actions: BTreeMap<ActionHash, Action>,
    pub(super) records: BTreeMap<RecordHash, (ActionHash, Slot)>,
    pub(super) reanchors: BTreeMap<AnchorHash, Reanchor>,
    /// Human-readable notes about events outside the engines.
    pub(super) notes: Vec<(u64, String)>,
    pub(super) end: FinalState,
}

impl History {
    pub(super) fn push(&mut self, at_us: u64, member: usize, event: Event) {
        self.events.push(TimedEvent { at_us, member, event });
    }

    pub(super) fn add_note(&mut self, at_us: u64, text: impl Into<String>) {
        self.notes.push((at_us, text.into()));
    }

    /// Returns the member index of the agent with this id.
    pub(super) fn agent_number(&self, id: &AgentId) -> Option<usize> {
        self.agents.iter().position(|known| known == id)
    }

    pub(super) fn is_honest(&self, id: &AgentId) -> bool {
        self.agent_number(id).is_some_and(|number| self.honest[number])
    }

    pub(super) fn byzantine_count(&self) -> usize {
        self.honest.iter().filter(|is_honest| !**is_honest).count()
    }

    /// Returns a (member, post) pair for every post that a member certified before the event at index
    /// `until`.
    pub(super) fn certified_posts(&self, until: usize) -> BTreeSet<(usize, PostId)> {
        let mut certified = BTreeSet::new();
        for happened in &self.events[..until] {
            let Event::Durable(transitions) = &happened.event else {
                continue;
            };
            for transition in transitions {
                if let Transition::CertifyRecord(certify) = transition {
                    certified.insert((happened.member, certify.record.post_id));
                }
            }
        }
        certified
    }

    /// Returns a (member, post) pair for every submitted post that a member had not certified before the
    /// event at index `until`. Assumes that the run has a single conversation.
    pub(super) fn uncertified_posts(&self, until: usize) -> Vec<(usize, PostId)> {
        let certified = self.certified_posts(until);
        let mut missing = Vec::new();
        for happened in &self.events[..until] {
            if let Event::Bound { post, .. } = happened.event {
                missing.extend(self.conversations[0].members.iter().map(|member| (*member, post)));
            }
        }
        missing.retain(|of| !certified.contains(of));
        missing
    }

    /// Decodes the record in a stored row and adds it to the history's indexes.
    pub(super) fn index_row(&mut self, row: &StagedRecordRow) {
        let record = row.record_hash;
        if self.records.contains_key(&record) {
            return;
        }
        if let Ok(core) =
            RecordCore::decode_with_versions(&history_versions(), row.canonical_record_core.as_bytes())
        {
            self.index_record(record, &core);
        }
    }

    /// Indexes a record core and its action.
    pub(super) fn index_record(&mut self, record: RecordHash, core: &RecordCore) {
        let action = self.index_action(&core.to_action());
        let slot = self.actions[&action].slot;
        self.records.insert(record, (action, slot));
    }

    pub(super) fn index_action(&mut self, core: &ActionCore) -> ActionHash {
        let anchor = match core {
            ActionCore::Genesis(genesis) => AnchorBody::from(genesis.anchor.clone()).hash(),
            ActionCore::Post(post) => post.anchor_hash,
        };
        let intent = core.post_intent();
        let action = Action {
            slot: Slot {
                conversation: *core.conversation_id(),
                previous: core.previous_record_hash().copied(),
                anchor,
            },
            author: intent.author_agent_id,
            post: intent.post_id,
        };
        let hash = core.hash();
        self.actions.insert(hash, action);
        hash
    }

    /// Summarizes a plaintext and indexes the values it refers to. `statement` is its decoded evidence, if
    /// any.
    pub(super) fn index_plaintext(
        &mut self,
        plaintext: &Plaintext,
        statement: Option<EvidenceStatement>,
    ) -> MessageSummary {
        match plaintext {
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                MessageSummary::Proposal(self.index_action(&proposal.action))
            }
            Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
                self.index_record(record.record_hash, &record.record_core);
                MessageSummary::Copy(record.record_hash)
            }
            Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                let inner = &record.action_certified_record;
                self.index_record(inner.record_hash, &inner.record_core);
                MessageSummary::Certified(inner.record_hash)
            }
            Plaintext::Packet(DirectPacket::CompletedReanchor(completed)) => {
                MessageSummary::Completed(completed.anchor_hash)
            }
            Plaintext::Packet(DirectPacket::CatchUpRequest(request)) => {
                MessageSummary::Request(request.known_record_hash)
            }
            Plaintext::Packet(DirectPacket::CatchUpPage(page)) => match &page.item {
                CatchUpItem::CertifiedRecord(record) => {
                    MessageSummary::PageOfRecord(record.action_certified_record.record_hash)
                }
                CatchUpItem::CompletedReanchor(completed) => {
                    MessageSummary::PageOfAnchor(completed.anchor_hash)
                }
            },
            Plaintext::Packet(DirectPacket::CatchUpIncomplete(_)) => MessageSummary::Incomplete,
            Plaintext::Notice(post) => MessageSummary::Notice(post.post_id),
            Plaintext::Evidence(_) => {
                statement.map_or(MessageSummary::Junk, |statement| self.index_statement(&statement))
            }
        }
    }

    pub(super) fn index_statement(&mut self, statement: &EvidenceStatement) -> MessageSummary {
        match statement {
            EvidenceStatement::ActionSignature(statement) => MessageSummary::Signature {
                signer: statement.signer_agent_id,
                action: statement.action_hash,
            },
            EvidenceStatement::DurabilityVote(statement) => MessageSummary::Vote {
                signer: statement.signer_agent_id,
                record: statement.record_hash,
            },
            EvidenceStatement::ReanchorVote(statement) => {
                let body = &statement.reanchor;
                self.reanchors.insert(
                    statement.anchor_hash,
                    Reanchor {
                        previous: body.previous_anchor_hash,
                        instance: body.router_instance_id,
                    },
                );
                MessageSummary::ReanchorVote {
                    signer: statement.signer_agent_id,
                    anchor: statement.anchor_hash,
                }
            }
            EvidenceStatement::CatchUpAttestation(_) => MessageSummary::Junk,
        }
    }
}

/// Decodes a statement without checking its signer.
pub(super) fn decode_statement(body: &[u8]) -> Option<EvidenceStatement> {
    EvidenceStatement::decode(body).ok()
}

/// Returns the first ten characters of a long name or hash, for use in reports.
pub(super) fn abbreviate(name: &impl ToString) -> String {
    name.to_string().chars().take(10).collect()
}

impl fmt::Display for MessageSummary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proposal(action) => write!(out, "proposal {}", abbreviate(action)),
            Self::Signature { action, .. } => write!(out, "signature on {}", abbreviate(action)),
            Self::Copy(record) => write!(out, "copy of {}", abbreviate(record)),
            Self::Vote { record, .. } => write!(out, "vote for {}", abbreviate(record)),
            Self::Certified(record) => write!(out, "certified record {}", abbreviate(record)),
            Self::ReanchorVote { anchor, .. } => write!(out, "re-anchor vote for {}", abbreviate(anchor)),
            Self::Completed(anchor) => write!(out, "completed re-anchor {}", abbreviate(anchor)),
            Self::Request(known) => {
                write!(
                    out,
                    "request after {}",
                    known.map_or("nothing".to_owned(), |known| abbreviate(&known))
                )
            }
            Self::PageOfRecord(record) => write!(out, "page with {}", abbreviate(record)),
            Self::PageOfAnchor(anchor) => write!(out, "page with {}", abbreviate(anchor)),
            Self::Incomplete => out.write_str("incomplete"),
            Self::Notice(post) => write!(out, "notice of {}", abbreviate(post)),
            Self::Junk => out.write_str("junk"),
        }
    }
}
