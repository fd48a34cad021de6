//! Simulates the servers that push notifications go to. It records every request, and answers as it was told
//! to.

use std::{cell::RefCell, collections::BTreeMap, pin::pin, rc::Rc};

use conclave_topiclog::platform::Post;
use futures_util::future::{Either, select};

use super::{
    faults::Fault,
    world::{MILLI_NS, World},
};

/// One attempt, whether or not it got an answer.
#[derive(Clone)]
pub struct Arrival {
    /// The request.
    pub post: Post,
    /// The virtual time, in milliseconds.
    pub at_ms: u64,
}

impl Arrival {
    /// The sequence id in a webhook's body.
    #[must_use]
    pub fn sequence_id(&self) -> Option<u64> {
        let body: serde_json::Value = serde_json::from_slice(&self.post.body).ok()?;
        body["sequence_id"].as_str()?.parse().ok()
    }
}

/// All other servers. Each URL answers 200 at once, until it is told otherwise.
#[derive(Default)]
pub struct Receivers {
    /// By the beginning of a URL: the status, and how long it takes in milliseconds.
    answers: RefCell<BTreeMap<String, (u16, u64)>>,
    arrivals: RefCell<Vec<Arrival>>,
}

impl Receivers {
    /// From now on, the URLs that begin with `prefix` answer `status` after `after_ms`.
    pub fn answer(&self, prefix: &str, status: u16, after_ms: u64) {
        self.answers
            .borrow_mut()
            .insert(prefix.to_owned(), (status, after_ms));
    }

    /// The requests so far to the URLs that begin with `prefix`.
    pub fn arrivals(&self, prefix: &str) -> Vec<Arrival> {
        let arrivals = self.arrivals.borrow();
        Vec::from_iter(
            arrivals
                .iter()
                .filter(|arrival| arrival.post.url.starts_with(prefix))
                .cloned(),
        )
    }
}

pub(super) async fn post(world: &Rc<World>, post: Post, deadline_ms: u32) -> Option<u16> {
    let Receivers { answers, arrivals } = &world.receivers;
    let told = answers
        .borrow()
        .iter()
        .rfind(|(prefix, _)| post.url.starts_with(*prefix))
        .map(|(_, told)| *told);
    let (status, after_ms) = told.unwrap_or((200, 0));
    let arrival = Arrival {
        post,
        at_ms: world.executor.now_ns() / MILLI_NS,
    };
    world.note(format!(
        "{} gets {:?}, and answers {status}",
        arrival.post.url,
        arrival.sequence_id()
    ));
    arrivals.borrow_mut().push(arrival);
    let answer = pin!(async {
        world.travel().await;
        world.sleep_ms(after_ms).await;
    });
    match select(answer, pin!(world.sleep_ms(deadline_ms.into()))).await {
        Either::Left(_) if !world.strikes(Fault::Lose) => Some(status),
        _ => None,
    }
}
