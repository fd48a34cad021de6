//! Emits [`Effect::PostChanged`](crate::engine::Effect::PostChanged) for changes that involve several of the
//! engine's parts. The protocol itself reports each new local post, signature, vote and certified record.

use crate::engine::Engine;
use crate::engine::io::{PostProgress, StepBuilder};
use crate::engine::notices::UnsentEvidence;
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
    /// [`post_with_unsent_signature`](Self::post_with_unsent_signature) or the
    /// [`post_with_unsent_vote`](Self::post_with_unsent_vote). Call this at the end of each batch.
    pub(crate) fn report_unsent_evidence(&mut self, builder: &mut StepBuilder<'_>) {
        for id in self.notices.conversation_ids() {
            let unsent = UnsentEvidence {
                signature: self.post_with_unsent_signature(&id),
                vote: self.post_with_unsent_vote(&id),
            };
            let previous = self.notices.replace_unsent(&id, unsent);
            for (old, new) in [
                (previous.signature, unsent.signature),
                (previous.vote, unsent.vote),
            ] {
                for post_id in old.into_iter().chain(new).filter(|_| old != new) {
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
