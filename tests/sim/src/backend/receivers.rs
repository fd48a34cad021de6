//! Simulates the servers that receive push notifications. They record every request and respond as the test
//! has configured.

use std::{cell::RefCell, collections::BTreeMap, pin::pin, rc::Rc};

use conclave_topiclog::platform::{PushRequest, PushResponse};
use futures_util::future::{Either, select};

use super::{
    faults::Fault,
    world::{MILLI_NS, World},
};

/// One push delivery attempt, whether or not it received a response.
#[derive(Clone)]
pub struct ReceivedRequest {
    /// The HTTP request that was sent.
    pub post: PushRequest,
    /// The virtual time of the attempt, in milliseconds.
    pub at_ms: u64,
}

impl ReceivedRequest {
    /// Returns the sequence id in a webhook request's body.
    #[must_use]
    pub fn sequence_id(&self) -> Option<u64> {
        let body: serde_json::Value = serde_json::from_slice(&self.post.body).ok()?;
        body["sequence_id"].as_str()?.parse().ok()
    }
}

/// The simulated external servers. By default, every URL responds immediately with status 200.
#[derive(Default)]
pub struct PushReceivers {
    /// The response and its delay in milliseconds for each URL prefix.
    responses: RefCell<BTreeMap<String, (PushResponse, u64)>>,
    arrivals: RefCell<Vec<ReceivedRequest>>,
}

impl PushReceivers {
    /// Makes URLs that start with `prefix` respond with `status` after a delay of `after_ms`.
    pub fn set_response(&self, prefix: &str, status: u16, after_ms: u64) {
        self.responses
            .borrow_mut()
            .insert(prefix.to_owned(), (response(status, None), after_ms));
    }

    /// Makes URLs that start with `prefix` respond immediately with `status` and a `Retry-After` header.
    pub fn set_throttled(&self, prefix: &str, status: u16, retry_after: Option<&str>) {
        self.responses
            .borrow_mut()
            .insert(prefix.to_owned(), (response(status, retry_after), 0));
    }

    /// Returns the requests received so far at URLs that start with `prefix`.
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

fn response(status: u16, retry_after: Option<&str>) -> PushResponse {
    let retry_after = retry_after.map(str::to_owned);
    PushResponse { status, retry_after }
}

pub(super) async fn post(world: &Rc<World>, post: PushRequest, deadline_ms: u32) -> Option<PushResponse> {
    let PushReceivers { responses, arrivals } = &world.receivers;
    let told = responses
        .borrow()
        .iter()
        .rfind(|(prefix, _)| post.url.starts_with(*prefix))
        .map(|(_, told)| told.clone());
    let (answer, after_ms) = told.unwrap_or((response(200, None), 0));
    let arrival = ReceivedRequest {
        post,
        at_ms: world.executor.now_ns() / MILLI_NS,
    };
    world.add_note(format!(
        "{} gets {:?}, and answers {}",
        arrival.post.url,
        arrival.sequence_id(),
        answer.status
    ));
    arrivals.borrow_mut().push(arrival);
    let response = pin!(async {
        world.wait_for_network().await;
        world.sleep_ms(after_ms).await;
    });
    match select(response, pin!(world.sleep_ms(deadline_ms.into()))).await {
        Either::Left(_) if !world.should_inject(Fault::Lose) => Some(answer),
        _ => None,
    }
}
