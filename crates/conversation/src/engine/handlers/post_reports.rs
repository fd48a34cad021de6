//! Emits [`Effect::PostChanged`](crate::engine::Effect::PostChanged) for changes that involve several of the
//! engine's parts. The protocol itself reports each new local post, signature, vote and certified record.

use crate::engine::Engine;
use crate::engine::io::{PostProgress, StepBuilder};
use crate::values::{ConversationId, PostId};

impl Engine {
    /// Reports the uncertified posts of a conversation that was just loaded, in the order in which this store
    /// first saw them.
    pub(crate) fn report_loaded_posts(&self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let mut locked = self.locked_post(id);
        for open in self.announced_posts(id) {
            let progress = locked.take_if(|locked| locked.intent == *open.intent);
            builder.report_post(progress.unwrap_or_else(|| PostProgress::unlocked(open.intent, open.stage)));
        }
        if let Some(locked) = locked {
            builder.report_post(locked);
        }
    }

    /// Reports the posts that have started or stopped being the
    /// [`post_with_unsent_signature`](Self::post_with_unsent_signature). Call this at the end of each batch.
    pub(crate) fn report_signing_changes(&mut self, builder: &mut StepBuilder<'_>) {
        for id in self.notices.conversation_ids() {
            let signing = self.post_with_unsent_signature(&id);
            let previous = self.notices.replace_signing(&id, signing);
            if previous != signing {
                for post_id in previous.into_iter().chain(signing) {
                    self.report_own_post(&id, post_id, builder);
                }
            }
        }
    }

    /// Reports a local post's current progress, unless the post is certified.
    pub(super) fn report_own_post(
        &self,
        id: &ConversationId,
        post_id: PostId,
        builder: &mut StepBuilder<'_>,
    ) {
        if let Some(conversation) = self.conversations.get(id)
            && let Some(post) = conversation.unfinished_post(post_id)
            && let Some(stage) = self.notices.stage(post)
        {
            let locked = conversation.locked_post().filter(|locked| locked.intent == *post);
            builder.report_post(locked.unwrap_or_else(|| PostProgress::unlocked(post, stage)));
        }
    }
}
