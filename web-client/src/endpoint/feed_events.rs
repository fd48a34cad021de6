//! Passes the subscription's events and envelopes to the engine.

use conclave_conversation::engine::{DeliveredEnvelope, Input};

use super::driver::{Driver, DriverMessage};
use crate::error_codes::Code;
use crate::failure::Failure;
use crate::transport::FeedEvent;

impl Driver {
    pub(super) fn on_feed_event(&mut self, event: FeedEvent) -> Result<(), Failure> {
        match event {
            FeedEvent::Online { router_instance_id } => {
                self.observer.on_online();
                self.handle_input(Input::RouterInstance { router_instance_id });
            }
            FeedEvent::Offline { detail, retry_in_ms } => self.observer.on_offline(&detail, retry_in_ms),
            FeedEvent::Rejected { detail } => {
                return Err(Failure::new(Code::Unknown, detail));
            }
            FeedEvent::CredentialRejected { detail } => {
                return Err(Failure::new(Code::Unauthenticated, detail));
            }
            FeedEvent::Behind { reader_id } => self.fetch_newest(reader_id),
            // This event only wakes the driver's loop, which then takes the envelopes from the feed.
            FeedEvent::Readable => {}
        }
        Ok(())
    }

    pub(super) fn on_envelope(&mut self, delivered: Box<DeliveredEnvelope>) {
        self.traffic
            .on_envelope(self.engine.is_stranger_feed(delivered.feed));
        self.handle_input(Input::Delivered(delivered));
    }

    /// Fetches the newest envelopes of a feed that is far behind, if the engine would use them to preview the
    /// latest posts.
    fn fetch_newest(&self, reader_id: u64) {
        let feed = self.feeds.feed_for_reader(reader_id);
        if !feed.is_some_and(|feed| self.engine.may_preview(feed)) {
            return;
        }
        let feeds = self.feeds.clone();
        let inbox = self.inbox.clone();
        let observer = self.observer.clone();
        self.scope.spawn(async move {
            match feeds.fetch_newest(reader_id).await {
                Ok(envelopes) => inbox.send(DriverMessage::Input(Input::Newest(envelopes))),
                Err(error) => observer.log_js_failure("fetching the newest posts", error),
            }
        });
    }
}
