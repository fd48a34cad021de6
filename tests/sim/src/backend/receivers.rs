//! Simulates the servers that push notifications go to. It records every request, and answers as it was told
//! to.

use std::{cell::RefCell, collections::BTreeMap, pin::pin, rc::Rc};

use conclave_topiclog::platform::PushRequest;
use futures_util::future::{Either, select};

use super::{
    faults::Fault,
    world::{MILLI_NS, World},
};

/// One attempt, whether or not it got an answer.
#[derive(Clone)]
pub struct ReceivedRequest {
    /// The request.
    pub post: PushRequest,
    /// The virtual time, in milliseconds.
    pub at_ms: u64,
}

impl ReceivedRequest {
    /// The sequence id in a webhook's body.
    #[must_use]
    pub fn sequence_id(&self) -> Option<u64> {
        let body: serde_json::Value = serde_json::from_slice(&self.post.body).ok()?;
        body["sequence_id"].as_str()?.parse().ok()
    }
}

/// All other servers. Each URL answers 200 at once, until it is told otherwise.
#[derive(Default)]
pub struct PushReceivers {
    /// By the beginning of a URL: the status, and how long it takes in milliseconds.
    responses: RefCell<BTreeMap<String, (u16, u64)>>,
    arrivals: RefCell<Vec<ReceivedRequest>>,
}

impl PushReceivers {
    /// From now on, the URLs that begin with `prefix` answer `status` after `after_ms`.
    pub fn set_response(&self, prefix: &str, status: u16, after_ms: u64) {
        self.responses
            .borrow_mut()
            .insert(prefix.to_owned(), (status, after_ms));
    }

    /// The requests so far to the URLs that begin with `prefix`.
    pub fn arrivals(&self, prefix: &str) -> Vec<ReceivedRequest> {
        let arrivals = self.arrivals.borrow();
        Vec::from_iter(
            arrivals
                .iter()
                .filter(|arrival| arrival.post.url.starts_with(prefix))
                .cloned(),
        )
    }
}

pub(super) async fn post(world: &Rc<World>, post: PushRequest, deadline_ms: u32) -> Option<u16> {
    let PushReceivers { responses, arrivals } = &world.receivers;
    let told = responses
        .borrow()
        .iter()
        .rfind(|(prefix, _)| post.url.starts_with(*prefix))
        .map(|(_, told)| *told);
    let (status, after_ms) = told.unwrap_or((200, 0));
    let arrival = ReceivedRequest {
        post,
        at_ms: world.executor.now_ns() / MILLI_NS,
    };
    world.add_note(format!(
        "{} gets {:?}, and answers {status}",
        arrival.post.url,
        arrival.sequence_id()
    ));
    arrivals.borrow_mut().push(arrival);
    let response = pin!(async {
        world.wait_for_network().await;
        world.sleep_ms(after_ms).await;
    });
    match select(response, pin!(world.sleep_ms(deadline_ms.into()))).await {
        Either::Left(_) if !world.should_inject(Fault::Lose) => Some(status),
        _ => None,
    }
}
