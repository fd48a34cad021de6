//! Converts the engine's state to the events and conversation lists that JavaScript sees.

use conclave_conversation::address::{agent_address, canonical_address};
use conclave_conversation::engine::{ConversationStatus, RecoveryPhase, RecoveryState, Stall, WaitingFor};
use conclave_conversation::membership::Membership;
use conclave_conversation::values::ConversationId;
use conclave_crypto::AgentId;
use serde_json::json;

use super::driver::Driver;
use super::progress::PostKey;

impl Driver {
    pub(super) fn report_post(&mut self, key: &PostKey) {
        if let Some(membership) = self.engine.membership(&key.0)
            && let Some(event) = self.progress.event(key, membership)
        {
            self.observer.emit(&event);
        }
    }

    pub(super) fn report_conversation(&self, id: &ConversationId, status: ConversationStatus) {
        let Some(membership) = self.engine.membership(id) else {
            return;
        };
        let address = canonical_address(membership, &self.local_id);
        let (state, detail) = state(status);
        self.observer.emit(&json!({
            "kind": "conversation", "address": address, "state": state, "detail": detail,
        }));
    }

    pub(super) fn report_stall(&self, id: &ConversationId, stall: Option<&Stall>) {
        self.report_waits("stall", id, stall, |membership, stall| {
            let waiting_for = match stall.waiting_for {
                WaitingFor::Signatures => "signatures",
                WaitingFor::Votes => "votes",
                WaitingFor::Answers => "answers",
                WaitingFor::ReanchorVotes => "reanchor-votes",
            };
            json!({
                "for": waiting_for, "missing": addresses(membership, &stall.members),
                "behindAnother": stall.behind_another,
            })
        });
    }

    pub(super) fn report_recovery(&self, id: &ConversationId, recovery: Option<&RecoveryState>) {
        self.report_waits("recovery", id, recovery, |membership, state| {
            let phase = match state.phase {
                RecoveryPhase::CatchUp => "catch-up",
                RecoveryPhase::EveryMember => "every-member",
                RecoveryPhase::Reanchor => "reanchor",
                RecoveryPhase::StagedSuccessor => "staged-successor",
            };
            json!({
                "phase": phase, "heard": state.heard, "needed": state.needed,
                "missing": addresses(membership, &state.missing),
                "retriesLeft": state.retries_left, "paused": state.paused,
                "detail": state.reason.to_string(),
            })
        });
    }

    /// Reports what a conversation is waiting for, formatted by `describe`. `None` reports the end of the wait.
    fn report_waits<T>(
        &self,
        kind: &str,
        id: &ConversationId,
        waited_for: Option<T>,
        describe: impl FnOnce(&Membership, T) -> serde_json::Value,
    ) {
        let Some(membership) = self.engine.membership(id) else {
            return;
        };
        let waits = waited_for.map(|waited_for| describe(membership, waited_for));
        self.observer.emit(&json!({
            "kind": kind, "address": canonical_address(membership, &self.local_id), "waits": waits,
        }));
    }

    pub(super) fn conversations(&self) -> serde_json::Value {
        self.engine
            .conversations()
            .map(|view| {
                let names = view.membership.names().into_iter();
                let (state, detail) = state(view.status);
                json!({
                    "address": canonical_address(view.membership, &self.local_id),
                    "members": names.map(agent_address).collect::<Vec<_>>(),
                    "posts": view.records,
                    "unfinished": view.unfinished,
                    "state": state,
                    "detail": detail,
                })
            })
            .collect()
    }

    pub(super) fn locate(&self, address: &str) -> Option<&Membership> {
        self.engine
            .conversations()
            .map(|view| view.membership)
            .find(|membership| canonical_address(membership, &self.local_id).as_deref() == Some(address))
    }
}

pub(super) fn addresses(membership: &Membership, members: &[AgentId]) -> Vec<String> {
    let cards = members.iter().filter_map(|member| membership.card(member));
    cards.map(|card| agent_address(card.agent_name())).collect()
}

/// Returns the package's name for a conversation's status, and the reason if it is unavailable.
fn state(status: ConversationStatus) -> (&'static str, Option<String>) {
    match status {
        ConversationStatus::Recovered => ("ready", None),
        ConversationStatus::Recovering { reason } => ("unavailable", Some(reason.to_string())),
    }
}
