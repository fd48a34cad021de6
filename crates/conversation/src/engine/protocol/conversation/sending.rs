//! Handles send requests by storing the local agent's posts. Start at `bind`.

use super::{Conversation, Shared};
use crate::engine::io::limits::PENDING_OUTBOUND_MAX;
use crate::engine::io::text::canonical;
use crate::engine::io::{RequestId, SendError, SendKey, StepBuilder, take};
use crate::store::rows::PostIntentRow;
use crate::store::transition::BindPostIntent;
use crate::values::{PostId, PostIntent};

impl Conversation {
    /// Stores a post's intent and send key in one row, along with the conversation itself if `is_new` is set.
    /// Does not propose the post yet.
    pub(crate) fn bind(
        &mut self,
        intent: PostIntent,
        key: Option<SendKey>,
        request_id: RequestId,
        is_new: bool,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), SendError> {
        if self.intents.is_full(shared.local.sleeps())
            || shared.outbox.pending(&intent.conversation_id) >= PENDING_OUTBOUND_MAX
        {
            return Err(SendError::TooManyUnfinished);
        }
        let is_unique = self.intents.add_key(key.clone(), &intent);
        assert!(is_unique, "a send with a stored key joins its post");
        builder.commit(BindPostIntent {
            foundation: is_new.then(|| self.foundation()),
            intent: PostIntentRow {
                author_agent_id: shared.local_id,
                post_id: intent.post_id,
                intent_sequence: take(&mut shared.numbers.intent),
                conversation_id: intent.conversation_id,
                membership_hash: intent.membership_hash,
                canonical_intent: canonical(&intent),
                send_key: key,
            },
        });
        self.intents.add(intent, request_id, builder);
        if is_new {
            self.show_status(builder);
        }
        Ok(())
    }

    /// Attaches a repeated send request to the existing post with the same id. Returns `false` if there is no
    /// such post.
    pub(crate) fn join(
        &mut self,
        asked: &PostIntent,
        has_key: bool,
        request_id: RequestId,
        builder: &mut StepBuilder<'_>,
    ) -> Result<bool, SendError> {
        self.intents
            .join(asked, has_key, request_id, &self.chain, builder)
    }

    /// Ends every waiting send request with `DeliveryPending`. The posts themselves still proceed towards
    /// certification.
    pub(crate) fn stop_waiting(&mut self, builder: &mut StepBuilder<'_>) {
        self.intents.stop_waiting(builder);
    }

    /// Returns whether the members could use a post notice queued now. They only store a conversation on
    /// receiving its GENESIS, so the GENESIS must precede the notice.
    pub(crate) fn can_announce(&self) -> bool {
        let has_genesis = self.has_begun() || self.is_locked() || self.authoring.is_open();
        has_genesis && self.dormancy.is_awake() && self.is_recovered()
    }

    /// Queues the post notice for an unfinished local post, so that members can read it before it is
    /// certified.
    pub(crate) fn announce(&self, post_id: PostId, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        match self.unfinished_post(post_id) {
            Some(post) => shared.enqueue_notice(&self.membership, post, builder),
            None => shared.fail_own_value("a notice's post is missing"),
        }
    }
}
