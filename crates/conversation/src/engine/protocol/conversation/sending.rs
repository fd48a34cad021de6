//! Handles send requests by storing the local agent's posts. Start at `store_post`.

use super::{Conversation, SharedState};
use crate::engine::io::canonical_text::to_canonical_text;
use crate::engine::io::limits::PENDING_OUTBOUND_MAX;
use crate::engine::io::{
    PostProgress, PostStage, RequestId, SendError, SendKey, StepBuilder, fetch_and_increment,
};
use crate::store::rows::PostIntentRow;
use crate::store::transition::BindPostIntent;
use crate::values::{PostId, PostIntent};

impl Conversation {
    /// Stores a post's intent and send key in one row, along with the conversation itself if `is_new` is set.
    /// Does not propose the post yet.
    pub(crate) fn store_post(
        &mut self,
        intent: PostIntent,
        key: Option<SendKey>,
        request_id: RequestId,
        is_new: bool,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), SendError> {
        if self.intents.is_full(shared.local.sleeps_when_idle())
            || shared.outbox.pending_count(&intent.conversation_id) >= PENDING_OUTBOUND_MAX
        {
            return Err(SendError::TooManyUnfinished);
        }
        let is_unique = self.intents.add_send_key(key.clone(), &intent);
        assert!(is_unique, "a send with a stored key joins its post");
        builder.commit(BindPostIntent {
            genesis_rows: is_new.then(|| self.genesis_rows()),
            intent: PostIntentRow {
                author_agent_id: shared.local_id,
                post_id: intent.post_id,
                intent_sequence: fetch_and_increment(&mut shared.numbers.intent),
                conversation_id: intent.conversation_id,
                membership_hash: intent.membership_hash,
                canonical_intent: to_canonical_text(&intent),
                send_key: key,
            },
        });
        if is_new {
            self.report_status(builder);
        }
        builder.report_post(PostProgress::unlocked(&intent, PostStage::Recorded));
        self.intents.add(intent, request_id, builder);
        Ok(())
    }

    /// Attaches a repeated send request to the existing post with the same id. Returns `false` if there is no
    /// such post.
    pub(crate) fn attach_request(
        &mut self,
        requested: &PostIntent,
        has_key: bool,
        request_id: RequestId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<bool, SendError> {
        self.intents
            .attach_request(requested, has_key, request_id, &self.chain, builder)
    }

    /// Ends every waiting send request with `DeliveryPending`. The posts themselves still proceed towards
    /// certification.
    pub(crate) fn fail_waiting_sends(&mut self, builder: &mut StepBuilder<'_>) {
        self.intents.fail_waiting_sends(builder);
    }

    /// Returns whether the members could use a post notice queued now. They only store a conversation on
    /// receiving its GENESIS, so the GENESIS must precede the notice.
    pub(crate) fn can_announce(&self) -> bool {
        let has_genesis = self.has_started() || self.is_locked() || self.proposer.is_open();
        has_genesis && self.dormancy.is_awake() && self.is_operating_normally()
    }

    /// Queues the post notice for an unfinished local post, so that members can read it before it is
    /// certified.
    pub(crate) fn announce_post(
        &self,
        post_id: PostId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        match self.unfinished_post(post_id) {
            Some(post) => shared.enqueue_notice(&self.membership, post, builder),
            None => shared.fail_invalid_own_value("a notice's post is missing"),
        }
    }
}
