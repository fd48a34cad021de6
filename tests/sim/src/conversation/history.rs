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
    /// None for GENESIS.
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

/// How the Router lost envelopes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RouterLoss {
    Instance,
    Expiry,
}

/// Why a host opened its endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WakeCause {
    Post,
    Visit,
    Webhook,
    Alarm,
}

/// What a member has of the first conversation when it leaves.
#[derive(Clone, Debug)]
pub(super) struct VisitSnapshot {
    /// The posts that it shows, certified or not.
    pub(super) shown: Vec<PostId>,
    /// Its own posts that are not certified.
    pub(super) unfinished: Vec<PostId>,
    pub(super) is_stored: bool,
    /// Whether the conversation has a first post and does not recover.
    pub(super) can_send: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Event {
    /// An engine was opened.
    Opened,
    /// An engine crashed or was closed, and lost its non-durable state.
    Crashed,
    /// A host opened its endpoint, or keeps it open.
    Woken(WakeCause),
    /// A visit ends.
    Settled(VisitSnapshot),
    /// Transitions are durable.
    Durable(Vec<Transition>),
    /// A publish began. Its messages follow as `Left`.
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
    /// Junk or a forgery caused this many transitions, and this many calls to the Router or the store.
    Junk { transitions: usize, calls: usize },
    /// The engine stopped because its key is used elsewhere.
    Retired,
    /// The store did not open because its key is used elsewhere.
    StaysRetired,
    /// A feed skipped envelopes that had expired. The engine is not told.
    Gap(Feed),
    /// The engine applied a record from an envelope that was not yet handed to it.
    AppliedEarly(RecordHash),
    /// A post was bound.
    Bound {
        request: RequestId,
        post: PostId,
        text: String,
    },
    /// A send ended.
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
    /// A lazy engine has loaded a conversation.
    Loaded(ConversationId),
    /// A lazy engine has unloaded a conversation. If it `is_done`, it is not due within a day.
    Unloaded {
        conversation: ConversationId,
        is_done: bool,
    },
    /// A lazy engine and a whole start on its store disagree.
    Differs {
        what: String,
        lazy: String,
        whole: String,
    },
    /// A whole start finds work in a conversation, although the lazy engine is idle.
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

/// The final state of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct FinalState {
    /// The simulation became idle.
    pub(super) is_at_rest: bool,
    /// How many stages it took.
    pub(super) stages: usize,
    /// The index of the first event after a stage restarted the Router, if that was needed.
    pub(super) router_restarted_at: Option<usize>,
    /// For each unfinished conversation, the reasons.
    pub(super) unfinished: BTreeMap<ConversationId, Vec<String>>,
    /// For each conversation and member: the certified records its store holds, verified, in order.
    pub(super) chains: BTreeMap<(ConversationId, usize), Vec<StoredRecord>>,
    /// For each conversation and member: the topic that is being read.
    pub(super) topics: BTreeMap<(ConversationId, usize), Topic>,
    /// Posts still bound, by member.
    pub(super) bound: BTreeMap<usize, Vec<PostId>>,
}

/// A certified record as a member's store holds it.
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

/// A conversation of the simulation.
#[derive(Clone, Debug)]
pub(super) struct ConversationInfo {
    pub(super) id: ConversationId,
    /// Numbers of its members.
    pub(super) members: Vec<usize>,
}

/// An envelope that an honest member sent to a conversation's topic.
#[derive(Clone, Debug)]
pub(super) struct Envelope {
    /// The transmission, which keeps its id when it is retried.
    pub(super) id: MessageId,
    pub(super) topic: Topic,
    pub(super) nonce: [u8; 12],
    /// The digest of the content.
    pub(super) content: [u8; 32],
    /// The digest of the encrypted frame.
    pub(super) frame: [u8; 32],
    pub(super) is_invitation: bool,
}

/// What happened after a member's store was copied to a second endpoint.
#[derive(Clone, Debug)]
pub(super) struct CopiedStoreRun {
    /// The endpoints whose twin posted.
    pub(super) outdated: Vec<usize>,
    /// Kept apart from the other events, because two endpoints with one key are not one honest member.
    pub(super) events: Vec<TimedEvent>,
}

/// Everything that happened.
#[derive(Debug, Default)]
pub(super) struct History {
    pub(super) agents: Vec<AgentId>,
    /// Whether each member is honest, which means that it only runs its engine.
    pub(super) honest: Vec<bool>,
    pub(super) conversations: Vec<ConversationInfo>,
    /// The member whose engine loads its conversations on demand.
    pub(super) lazy: Option<usize>,
    /// Whether all members know each other from the start, and have the default quotas.
    pub(super) are_friends: bool,
    /// The topics of the conversations whose first two members are both honest.
    pub(super) true_topics: BTreeMap<ConversationId, Topic>,
    /// The topics that strangers computed for the members' conversations.
    pub(super) guessed_topics: BTreeSet<Topic>,
    /// The conversations that only forged invitations name.
    pub(super) forged: BTreeSet<ConversationId>,
    pub(super) envelopes: Vec<Envelope>,
    pub(super) copied: Option<CopiedStoreRun>,
    /// The starts from copies of the stores, most of them damaged.
    pub(super) trials: Vec<StartupTrial>,
    /// Faults lost, repeated, broke or forgot something.
    pub(super) is_disturbed: bool,
    /// Whether there were no faults or delays before the event `exact_until`, so that message counts are
    /// exact.
    pub(super) is_exact: bool,
    pub(super) exact_until: usize,
    /// Each loss of the Router, with the index of the next event.
    pub(super) losses: Vec<(usize, RouterLoss)>,
    /// Whether a member lies in its notices, and whether quotas are so small that notices are dropped.
    pub(super) has_false_notices: bool,
    pub(super) has_small_quotas: bool,
    /// The index of the first event after the members have slept, and whether anything was lost until then.
    pub(super) sleep_until: usize,
    pub(super) is_disturbed_asleep: bool,
    /// The time to the Router and back, if it is the same for every message.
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

    /// The number of an agent.
    pub(super) fn agent_number(&self, id: &AgentId) -> Option<usize> {
        self.agents.iter().position(|known| known == id)
    }

    pub(super) fn is_honest(&self, id: &AgentId) -> bool {
        self.agent_number(id).is_some_and(|number| self.honest[number])
    }

    /// How many members are Byzantine.
    pub(super) fn byzantine_count(&self) -> usize {
        self.honest.iter().filter(|is_honest| !**is_honest).count()
    }

    /// Each member with each post that it has certified before the event `until`.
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

    /// Each member with each bound post that it has not certified before the event `until`. For runs with one
    /// conversation.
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

    /// Indexes the record in a stored row.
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

/// The first letters of a long name.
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
