//! Caches the messages that the engine has just published, so that it need not decrypt and verify their
//! echoes when it reads them back from the topic.
//!
//! A message counts as an echo only if its hint and bytes match the published ones exactly. Any other message
//! is decrypted and verified as usual, and so is an echo whose entry has been evicted.

use std::collections::VecDeque;

use crate::binding::HintedMessage;
use crate::engine::io::limits::{ECHOES_BYTES_MAX, ECHOES_MAX};
use crate::outer_message::OuterMessage;

/// A message that the engine published, paired with the result of decrypting and verifying it.
#[derive(Clone, Debug)]
pub(super) struct PublishEchoEntry {
    pub(super) published: HintedMessage,
    pub(super) opened: OuterMessage,
}

/// A bounded cache of published messages that the engine expects to read back from their topics.
#[derive(Clone, Debug, Default)]
pub(super) struct PublishEchoCache {
    oldest_first: VecDeque<PublishEchoEntry>,
    bytes: usize,
}

impl PublishEchoCache {
    pub(super) fn insert(&mut self, echo: PublishEchoEntry) {
        self.bytes += echo.published.wire_form().len();
        self.oldest_first.push_back(echo);
        while self.oldest_first.len() > ECHOES_MAX || self.bytes > ECHOES_BYTES_MAX {
            self.remove(0);
        }
    }

    pub(super) fn take(&mut self, message: &HintedMessage) -> Option<OuterMessage> {
        let mut echoes = self.oldest_first.iter();
        let index = echoes.position(|echo| echo.published == *message)?;
        self.remove(index)
    }

    fn remove(&mut self, index: usize) -> Option<OuterMessage> {
        let echo = self.oldest_first.remove(index)?;
        self.bytes -= echo.published.wire_form().len();
        Some(echo.opened)
    }
}
