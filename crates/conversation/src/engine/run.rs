//! The `Engine` type. Start at `handle`, which turns one input into one step.

use std::collections::{BTreeSet, VecDeque};

use conclave_crypto::{AgentId, RouterInstanceId};
use litemap::LiteMap;

use super::announce::Announcement;
use super::conversation::Conversation;
use super::effect::{ConversationStatus, Effect, Step};
use super::error::{Fatal, SendError};
use super::input::{Context, Feed, Input, SendRequest};
use super::pacing::{Backlog, Pace};
use super::shared::Shared;
use super::shares::Ledger;
use super::stall::Touched;
use super::step_builder::StepBuilder;
use crate::binding::MisusedCards;
use crate::certificates::SignerMap;
use crate::membership::Membership;
use crate::store::rows::TransportCursorRow;
use crate::store::transition::RetireKey;
use crate::values::{ActionHash, ConversationId, PostIntent, RecordCore};

/// One agent's side of all its conversations.
pub struct Engine {
    pub(super) shared: Shared,
    pub(super) conversations: LiteMap<ConversationId, Conversation>,
    pub(super) cursors: LiteMap<Feed, TransportCursorRow>,
    /// By how many envelopes the invitation feed's cursor in memory is ahead of the stored one.
    pub(super) unstored_invitations: u32,
    /// The feeds that the shell reads, each with the number of its reader.
    pub(super) readings: LiteMap<Feed, u64>,
    pub(super) next_reading: u64,
    /// The reader and the nonce of the latest envelopes that opened, oldest first.
    pub(super) opened: VecDeque<(u64, [u8; 12])>,
    pub(super) misused_cards: MisusedCards,
    pub(super) ledger: Ledger,
    /// Whether the end of the step must decide again which conversations are read.
    pub(super) needs_review: bool,
    pub(super) pace: Pace,
    pub(super) backlog: Backlog,
    /// Conversations that may have something to announce at the end of the batch.
    pub(super) to_announce: Vec<ConversationId>,
    pub(super) announcements: Vec<Announcement>,
    /// Sends that wait for the Router, in order.
    pub(super) waiting: VecDeque<SendRequest>,
    /// The messages to resend after a restart, kept until their conversation wakes.
    pub(super) unresumed: LiteMap<ConversationId, Resume>,
}

/// The state that decides which messages to resend after a restart.
#[derive(Clone, Debug, Default)]
pub(super) struct Resume {
    /// Staged records whose action-certified copy has not been queued.
    pub(super) owed: Vec<ActionHash>,
    /// The plaintexts of the envelopes already in the outbox.
    pub(super) pending: BTreeSet<Vec<u8>>,
}

/// A summary of a conversation for the store's owner.
#[derive(Clone, Copy, Debug)]
pub struct ConversationView<'a> {
    /// Its members.
    pub membership: &'a Membership,
    /// Whether it is recovering.
    pub status: ConversationStatus,
    /// How many certified records it has.
    pub records: u64,
    /// How many posts of the local agent are unfinished.
    pub unfinished: usize,
}

/// The uncertified post that is locked at a conversation's head.
#[derive(Clone, Debug)]
pub struct LockedPost<'a> {
    /// The post.
    pub intent: &'a PostIntent,
    /// Whether the post is a GENESIS, which every member must sign.
    pub is_genesis: bool,
    /// Whether its record is staged locally.
    pub is_stored: bool,
    /// The members known to have signed its action.
    pub signed_by: Vec<AgentId>,
    /// The members known to have stored its record.
    pub stored_by: Vec<AgentId>,
}

impl Engine {
    /// Returns the stored conversations, sorted by id.
    pub fn conversations(&self) -> impl Iterator<Item = ConversationView<'_>> {
        self.conversations.values().map(|conversation| ConversationView {
            membership: &conversation.membership,
            status: conversation.status(),
            records: conversation.next_ordinal,
            unfinished: conversation.intents.len(),
        })
    }

    /// The local agent's posts that are stored but not yet certified, oldest first.
    pub fn unfinished_posts(&self, conversation_id: &ConversationId) -> impl Iterator<Item = &PostIntent> {
        let conversation = self.conversations.get(conversation_id);
        conversation
            .into_iter()
            .flat_map(|held| held.intents.iter().map(|intent| &intent.intent))
    }

    /// Returns the post that is locked at a conversation's head, if any.
    pub fn locked_post(&self, conversation_id: &ConversationId) -> Option<LockedPost<'_>> {
        let conversation = self.conversations.get(conversation_id)?;
        let progress = conversation.actions.get(&conversation.locked?)?;
        let signers = |of: &SignerMap| of.iter().map(|held| *held.signer()).collect();
        Some(LockedPost {
            intent: progress.record.core().post_intent(),
            is_genesis: matches!(progress.record.core(), RecordCore::Genesis(_)),
            is_stored: progress.staged,
            signed_by: signers(&progress.signatures),
            stored_by: signers(&progress.votes),
        })
    }

    /// The Router instance the transport reported last.
    pub fn router_instance(&self) -> Option<RouterInstanceId> {
        self.shared.instance
    }

    /// Handles one input. The module documentation describes what the shell must do with the step.
    pub fn handle(&mut self, input: Input, context: Context<'_>) -> Step {
        let mut builder = StepBuilder::new(context);
        if self.shared.fatal.is_none() {
            let (touched, instance) = (Touched::by(&input), self.shared.instance);
            self.take(input, &mut builder);
            self.keep_recovered_cursors(&mut builder);
            self.review(&mut builder);
            // Junk causes no commit, but its cursor is stored with any other change.
            if !builder.step.transitions.is_empty() {
                self.keep_invitation_cursor(&mut builder);
            }
            // Any input that changed the Router instance affects every conversation.
            let is_same = self.shared.instance == instance;
            self.show_waits(if is_same { touched } else { Touched::Every }, &mut builder);
        } else {
            self.refuse(input, &mut builder);
        }
        match self.shared.fatal.clone() {
            // Discard the failed step, except for send errors. The engine stops.
            Some(reason) => {
                builder.step.transitions.clear();
                if reason == Fatal::KeyUsedElsewhere {
                    builder.commit(RetireKey);
                }
                builder
                    .step
                    .effects
                    .retain(|effect| matches!(effect, Effect::Sent { result: Err(_), .. }));
                builder.effect(Effect::Fatal { reason });
                builder.step
            }
            None => builder.step,
        }
    }

    /// Starts the publishes that are due. Call it after each batch of inputs, so that their messages share a publish.
    pub fn begin(&mut self, context: Context<'_>) -> Step {
        let mut builder = StepBuilder::new(context);
        if self.shared.fatal.is_none() {
            self.begin_sending(&mut builder);
        }
        builder.step
    }

    fn take(&mut self, input: Input, builder: &mut StepBuilder<'_>) {
        match input {
            Input::RouterInstance { router_instance_id } => self.attach(router_instance_id, builder),
            Input::Delivered(delivered) => self.deliver(*delivered, builder),
            Input::FeedGap { conversation_id } => self.feed_gap(conversation_id, builder),
            Input::Rows { read_id, rows } => {
                if let Some(conversation) = self.conversations.get_mut(&read_id.conversation_id) {
                    conversation.on_rows(read_id.requester, &rows, &mut self.shared, builder);
                }
            }
            Input::Choice(choice) => self.choose(*choice, builder),
            Input::Send(request) => self.send(*request, builder),
            Input::Acknowledge { delivery_token } => self.acknowledge(delivery_token, builder),
            Input::AskForHeads {
                conversation_id,
                places,
            } => self.ask_for_heads(conversation_id, places, builder),
            Input::Timer(timer) => self.timer(timer, builder),
            Input::SendOutcome { attempt, outcome } => self.outcome(attempt, &outcome, builder),
        }
    }

    /// Fails a send because the engine has stopped. Ignores other inputs.
    fn refuse(&mut self, input: Input, builder: &mut StepBuilder<'_>) {
        if let (Input::Send(request), Some(reason)) = (input, self.shared.fatal.clone()) {
            builder.sent(request.request_id, Err(SendError::Stopped(reason)));
        }
    }
}
