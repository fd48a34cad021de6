//! Records the events of a Subscribe stream for the history, from the client's point of view.

use std::fmt;

use bytes::Bytes;
use conclave_grpc_web::Code;
use conclave_proto::xmtp::backend::v1::EnvelopeMeta;

use super::history::{Moment, format_ids, short_hex};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ClientBehaviour {
    /// Whether the client replies to Pings, as the API requires.
    pub(super) responds_to_pings: bool,
}

/// An `Update` request that the client sent to add or remove topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct SentUpdate {
    pub(super) id: u64,
    pub(super) adds: Vec<(Bytes, u64)>,
    pub(super) removes: Vec<Bytes>,
}

/// An event on a Subscribe stream, as observed by the client.
#[derive(Clone, Debug)]
pub(super) enum Event {
    Started,
    Sent(SentUpdate),
    Applied(u64, Vec<(Bytes, u64)>),
    Messages(Vec<EnvelopeMeta>),
    /// A Ping from the server. The client's reply is recorded as `SentPong`.
    Pinged(u64),
    SentPong(u64),
    /// A Ping from the client. The server's reply is recorded as `Ponged`.
    SentPing(u64),
    Ponged(u64),
    EndedItsHalf,
}

/// The recorded history of one Subscribe stream.
#[derive(Debug)]
pub(super) struct Subscription {
    pub(super) client: usize,
    pub(super) behaviour: ClientBehaviour,
    /// The stream's events, each with its logical timestamp and its virtual time in nanoseconds.
    pub(super) events: Vec<(Moment, u64, Event)>,
    /// Whether the client sent an invalid request.
    pub(super) breaks_rules: bool,
    /// Whether the stream was still open when the simulation ended.
    pub(super) is_open: bool,
    /// The stream's final status, or `None` if the stream is still open or the client disconnected first.
    pub(super) ended: Option<Code>,
}

impl Subscription {
    pub(super) fn new(client: usize, behaviour: ClientBehaviour) -> Self {
        Self {
            client,
            behaviour,
            events: Vec::new(),
            breaks_rules: false,
            is_open: true,
            ended: None,
        }
    }

    /// Returns the envelope metadata of each `Messages` frame, with the frame's logical timestamp.
    pub(super) fn frames(&self) -> impl Iterator<Item = (Moment, &[EnvelopeMeta])> {
        self.events.iter().filter_map(|(moment, _, event)| match event {
            Event::Messages(metas) => Some((*moment, &metas[..])),
            _ => None,
        })
    }
}

fn format_positions(positions: &[(Bytes, u64)]) -> String {
    let shown = positions
        .iter()
        .map(|(topic, number)| format!("{}>{number}", short_hex(topic)));
    shown.collect::<Vec<_>>().join(" ")
}

impl fmt::Display for Event {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Started => write!(out, "started"),
            Self::Sent(asked) => {
                let removes: Vec<_> = asked.removes.iter().map(|topic| short_hex(topic)).collect();
                let adds = format_positions(&asked.adds);
                write!(
                    out,
                    "update {} adds {adds} removes {}",
                    asked.id,
                    removes.join(" ")
                )
            }
            Self::Applied(id, targets) => write!(out, "applied {id} {}", format_positions(targets)),
            Self::Messages(metas) => write!(out, "{}", format_ids(metas)),
            Self::Pinged(nonce) => write!(out, "pinged {nonce}"),
            Self::SentPong(nonce) => write!(out, "pongs {nonce}"),
            Self::SentPing(nonce) => write!(out, "pings {nonce}"),
            Self::Ponged(nonce) => write!(out, "ponged {nonce}"),
            Self::EndedItsHalf => write!(out, "ends its half"),
        }
    }
}

impl fmt::Display for Subscription {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "subscription of client {}", self.client)?;
        for (moment, at_ns, event) in &self.events {
            let at_ms = at_ns / super::world::MILLI_NS;
            write!(out, "\n    [{moment}, {at_ms} ms] {event}")?;
        }
        match self.ended {
            Some(code) => write!(out, "\n    ended {code}"),
            None if self.is_open => write!(out, "\n    open"),
            None => write!(out, "\n    left"),
        }
    }
}
