//! Tests the storage budgets: which callers are rejected, that a rejected publish stores nothing, and the
//! overhead of tracking usage.

use conclave_conversation::binding::INVITATION_BYTES_MAX;
use conclave_crypto::{AgentId, invitation_topic};
use conclave_grpc_web::{Code, Status};
use conclave_limits::{Caller, CallerId, limited_category, retry_delay_ms};
use conclave_proto::xmtp::backend::v1::{
    ClientEnvelope, PublishRequest, PublishResponse, publish_service::Publish,
};
use conclave_topiclog::{CallContext, Configuration, configuration::ResourceBudgets, platform::ObjectName};

use super::{client::*, world::World};

/// Returns the context of a call that is authenticated with the API key `name`.
pub(crate) fn api_key_context(name: &str) -> CallContext {
    CallContext::for_caller(Caller::with_account(CallerId::api_key(name), None))
}

fn world_with(shard_count: u32, change: impl FnOnce(&mut ResourceBudgets)) -> World {
    let mut configuration = Configuration {
        shard_count,
        ..Configuration::default()
    };
    change(&mut configuration.budgets);
    World::with_configuration(configuration)
}

fn store(world: &World, name: &str, envelopes: Vec<ClientEnvelope>) -> Result<PublishResponse, Status> {
    store_as(world, api_key_context(name), envelopes)
}

/// Publishes `make(0)`, `make(1)` and so on until one is rejected. Returns the number stored and the
/// rejection.
fn fill(world: &World, name: &str, make: impl Fn(u32) -> Vec<ClientEnvelope>) -> (u32, Status) {
    (0..2_000)
        .find_map(|n| Some((n, store(world, name, make(n)).err()?)))
        .expect("a refusal")
}

fn sized_message(group: &GroupId, content_type: u8, n: u32, bytes: usize) -> ClientEnvelope {
    typed_message(group, content_type, &n.to_be_bytes().repeat(bytes / 4))
}

pub(crate) fn category(status: &Status) -> String {
    limited_category(status).unwrap_or_else(|| panic!("not a limit: {status}"))
}

// API-222
#[test]
fn caller_over_budget_can_resend_duplicates_and_publish_after_the_retry_delay() {
    let world = world_with(1, |budgets| budgets.all.mib = 1);
    let make = |n| vec![sized_message(&group(n % 4), APPLICATION, n, 100_000)];
    let first = store(&world, "eve", make(0));
    let (stored, rejection) = fill(&world, "eve", make);
    assert_eq!((stored, category(&rejection).as_str()), (11, "storage"));
    assert_eq!(store(&world, "eve", make(0)), first);
    world.advance_ms(retry_delay_ms(&rejection).expect("a delay") - 1);
    let written = world.rows_written(ObjectName::Shard(0));
    assert!(store(&world, "eve", make(stored)).is_err());
    assert_eq!(world.rows_written(ObjectName::Shard(0)), written);
    world.advance_ms(1);
    assert!(store(&world, "eve", make(stored)).is_ok());
}

#[test]
fn topic_budget_is_tracked_separately_for_each_caller_and_topic() {
    let world = world_with(1, |budgets| budgets.all.envelopes = 32);
    let (stored, rejection) = fill(&world, "eve", |n| vec![welcome([1; 32], &n.to_string())]);
    assert_eq!((stored, category(&rejection).as_str()), (17, "topic_storage"));
    assert!(store(&world, "alice", vec![welcome([1; 32], "hello")]).is_ok());
    assert!(store(&world, "eve", vec![welcome([2; 32], "hello")]).is_ok());
}

/// Returns the context of a call that the agent numbered `agent` makes from 192.0.2.`host` with the API key
/// `app`.
fn user_context(host: u8, agent: u32) -> CallContext {
    let address = CallerId::address([192, 0, 2, host].into());
    let mut caller = Caller::with_account(CallerId::api_key("app"), Some(address));
    caller.set_proven_agent(AgentId::from_bytes(u128::from(agent).to_be_bytes()));
    CallContext::for_caller(caller)
}

fn store_as(
    world: &World,
    context: CallContext,
    envelopes: Vec<ClientEnvelope>,
) -> Result<PublishResponse, Status> {
    world.run(call::<Publish>(
        &world.client(),
        &PublishRequest { envelopes },
        context,
    ))
}

#[test]
fn budget_under_a_shared_api_key_is_per_ip_address_and_not_per_agent() {
    for exempt in [Vec::new(), vec![CallerId::api_key("app")]] {
        let world = world_with(1, |budgets| {
            (budgets.permanent.envelopes, budgets.exempt) = (16, exempt)
        });
        let start_topic = |host, n| {
            store_as(
                &world,
                user_context(host, n),
                vec![message(&group(n), "a new topic")],
            )
        };
        let rejection = (0..40).find_map(|n| start_topic(1, n).err()).expect("a refusal");
        assert_eq!(category(&rejection), "permanent_storage");
        assert!(start_topic(2, 99).is_ok());
    }
}

#[test]
fn invitation_topic_rejects_envelopes_over_the_maximum_invitation_size() {
    let world = World::new(1);
    let topic = invitation_topic::for_agent(AgentId::from_bytes([7; 16]));
    let invitation = |bytes| welcome(topic[1..].try_into().expect("a key"), &"x".repeat(bytes));
    let too_large = vec![message(&group(0), "first"), invitation(INVITATION_BYTES_MAX + 64)];
    let rejection = store_as(&world, user_context(1, 1), too_large).expect_err("too large");
    assert_eq!(rejection.code, Code::InvalidArgument);
    assert!(
        rejection
            .message
            .starts_with("envelope 1: an envelope on an invitation topic"),
        "{rejection}"
    );
    assert_eq!(world.read_all(&group_topic(&group(0))), []);
    let other_topic = welcome([1; 32], &"x".repeat(2 * INVITATION_BYTES_MAX));
    assert!(
        store_as(
            &world,
            user_context(1, 1),
            vec![invitation(INVITATION_BYTES_MAX), other_topic]
        )
        .is_ok()
    );
}

#[test]
fn mls_commits_commit_log_entries_and_new_topics_count_against_the_permanent_storage_budget() {
    let kinds: [fn(u32) -> ClientEnvelope; 3] = [
        |n| sized_message(&group(n % 4), COMMIT, n, 4),
        |n| commit_log_entry(&group(n % 4), n.into()),
        |n| message(&group(n), "a new topic"),
    ];
    for make in kinds {
        let world = world_with(1, |budgets| budgets.permanent.envelopes = 16);
        world.publish_text(&group(99), "an old topic");
        let (stored, rejection) = fill(&world, "eve", |n| vec![make(n)]);
        assert!((13..=17).contains(&stored), "{stored}");
        assert_eq!(category(&rejection), "permanent_storage");
        assert!(store(&world, "eve", vec![message(&group(99), "expires")]).is_ok());
    }
}

#[test]
fn budget_is_enforced_even_if_the_shard_restarts_after_every_small_publish() {
    let world = world_with(1, |budgets| budgets.all.envelopes = 1_600);
    let (stored, _) = fill(&world, "eve", |n| {
        world.hibernate(ObjectName::Shard(0));
        vec![sized_message(&group(0), APPLICATION, n, 4)]
    });
    assert!((640..=960).contains(&stored), "{stored} of 800");
}

// API-220
#[test]
fn publish_rejected_by_one_shard_is_not_stored_or_charged_on_any_shard() {
    for (busy, other) in [(0, 2), (2, 0)] {
        let world = world_with(4, |budgets| budgets.all.envelopes = 16);
        let busy = group_on_shard(&world, busy, 0);
        let other = group_on_shard(&world, other, 0);
        let both = |second: GroupId, n| {
            vec![
                sized_message(&busy, APPLICATION, n, 4),
                sized_message(&second, APPLICATION, n, 4),
            ]
        };
        assert_eq!(
            fill(&world, "eve", |n| both(group_on_shard(&world, 1, n), n)).0,
            9
        );
        for n in 100..120 {
            let rejection = store(&world, "eve", both(other, n)).expect_err("over the budget");
            assert_eq!(category(&rejection), "topic_storage");
        }
        assert_eq!(world.read_all(&group_topic(&other)), []);
        assert!(store(&world, "eve", vec![message(&other, "not charged")]).is_ok());
        assert!(
            store(&world, "alice", both(other, 100)).is_ok(),
            "no topic stays locked"
        );
    }
}

#[test]
fn budgets_shrink_as_a_shard_fills_and_a_full_shard_still_serves_reads_and_duplicates() {
    let world = world_with(1, |budgets| {
        (budgets.shard_mib, budgets.all.mib, budgets.topic_percent) = (4, 1, 100);
        budgets.exempt = vec![CallerId::api_key("app")];
    });
    let make = |topic| move |n| vec![sized_message(&group(topic), APPLICATION, n, 100_000)];
    let stored = [0, 1, 2].map(|caller| fill(&world, &caller.to_string(), make(caller)).0);
    assert!(stored[0] > stored[1] && stored[1] > stored[2], "{stored:?}");
    let (_, rejection) = fill(&world, "app", make(3));
    assert_eq!(category(&rejection), "shard_capacity");
    assert_eq!(
        retry_delay_ms(&rejection),
        Some(60_000),
        "clients return soon after a reshard"
    );
    assert!(store(&world, "app", make(3)(0)).is_ok());
    assert_eq!(world.read_all(&group_topic(&group(0))).len(), stored[0] as usize);
    world.run_sql(ObjectName::Shard(0), "DELETE FROM envelope WHERE topic_id = 1");
    assert!(store(&world, "app", make(4)(0)).is_ok());
}

#[test]
fn usage_counting_adds_no_calls_and_under_three_percent_more_rows_and_statements() {
    let [off, on] = [false, true].map(|is_enabled| {
        let mut configuration = Configuration {
            shard_count: 1,
            ..Configuration::default()
        };
        configuration.limit_scale.is_enabled = is_enabled;
        let world = World::with_configuration(configuration);
        for n in 0..1_000 {
            store(
                &world,
                "alice",
                vec![sized_message(&group(n % 5), APPLICATION, n, 2_000)],
            )
            .expect("stored");
        }
        (
            world.total_call_count(),
            world.rows_written(ObjectName::Shard(0)),
            world.statement_count(),
        )
    });
    assert_eq!(on.0, off.0);
    assert!(
        on.1 * 100 < off.1 * 103 && on.2 * 100 < off.2 * 103,
        "{on:?} against {off:?}"
    );
}

/// Tests of the default budgets, using envelope sizes observed from released XMTP clients.
mod thorough {
    use super::{super::archive::DAY_MS, *};

    #[test]
    fn default_budget_allows_1000_membership_changes_a_day_in_a_group_of_250() {
        let world = World::new(1);
        for n in 0..1_000 {
            let change = vec![
                sized_message(&group(0), COMMIT, n, 41_600),
                commit_log_entry(&group(0), n.into()),
            ];
            store(&world, "admin", change).expect("within the budget");
        }
    }

    #[test]
    fn default_budget_allows_a_bot_to_start_8000_direct_conversations_a_day() {
        let world = World::new(1);
        let conversation = |n: u32| {
            let mut installation = [0; 32];
            installation[..4].copy_from_slice(&n.to_be_bytes());
            [
                sized_message(&group(n), COMMIT, n, 2_900),
                welcome(installation, &"w".repeat(4_200)),
                commit_log_entry(&group(n), 1),
            ]
        };
        for hundred in 0..80 {
            let envelopes = (100 * hundred..100 * (hundred + 1)).flat_map(conversation);
            store(&world, "bot", envelopes.collect()).expect("within the budget");
        }
    }

    /// The shard size and the budget are scaled down by the same factor. The archive is disabled, so every
    /// commit stays in the shard.
    #[test]
    fn one_caller_cannot_fill_a_shard_by_publishing_commits_for_a_year() {
        let mut configuration = Configuration::default();
        configuration.budgets.shard_mib /= configuration.budgets.permanent.mib;
        (
            configuration.budgets.permanent.mib,
            configuration.archive.capacity_mib,
        ) = (1, 0);
        let world = World::with_configuration(configuration);
        for day in 0..365 {
            let (_, rejection) = fill(&world, "eve", |n| {
                vec![sized_message(&group(n % 4), COMMIT, day * 2_000 + n, 32_000)]
            });
            assert_ne!(category(&rejection), "shard_capacity", "day {day}");
            world.advance_ms(DAY_MS);
        }
        assert!(store(&world, "alice", vec![sized_message(&group(9), COMMIT, 0, 41_600)]).is_ok());
    }
}
