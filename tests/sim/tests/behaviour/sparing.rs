//! Tests that retention keeps ("spares") the envelopes of a conversation's latest post, even after they have
//! been archived, restored or resharded.

use conclave_proto::xmtp::backend::v1::ClientEnvelope;
use conclave_topiclog::objects::shard::retention::KEPT_HEAD_BYTES;

use super::{
    archive::{DAY_MS, SHARD, assert_archived_after, delete_topic, world_with},
    client::*,
    edition::Edition,
    reshard::GROUPS,
    subscribe::delivered_ids,
    world::{World, with_shards},
};

const RETENTION_DAYS: u64 = 3;
/// The number of days after which an envelope is certain to have expired and been processed by a retention
/// pass.
const SWEPT_DAYS: u64 = RETENTION_DAYS + 2;
const RETENTION_SECONDS: u64 = RETENTION_DAYS * DAY_MS / 1_000;

fn world_with_shards(shard_count: u32) -> World {
    let mut configuration = with_shards(shard_count);
    configuration.retention.group_message = RETENTION_SECONDS;
    World::with_configuration(configuration)
}

/// Builds a group message that is large enough to be archived, and too large for retention to keep as the
/// head of its topic.
fn large_message(group: &GroupId, epoch: u64, sender_data: &[u8], filler: u8) -> ClientEnvelope {
    let ciphertext = vec![filler; KEPT_HEAD_BYTES as usize];
    Edition::current().private_message(group, epoch, APPLICATION, sender_data, &ciphertext)
}

/// Builds one conversation frame for each epoch.
fn frames(group: &GroupId, epochs: &[u64]) -> Vec<ClientEnvelope> {
    let numbered = epochs.iter().zip(0..);
    numbered
        .map(|(epoch, filler)| large_message(group, *epoch, b"", filler))
        .collect()
}

fn publish_epochs(world: &World, group: &GroupId, epochs: &[u64]) -> Vec<u64> {
    ids(&world.publish(frames(group, epochs)).expect("published"))
}

fn remaining_ids(world: &World, group: &GroupId) -> Vec<u64> {
    stored_ids(&world.read_all(&group_topic(group)))
}

/// Publishes two posts and a resend to every group in one call. Returns the envelope ids of each group's
/// second post.
fn publish_two_posts_everywhere(world: &World) -> Vec<Vec<u64>> {
    let envelopes = (0..GROUPS).flat_map(|n| frames(&group(n), &[1, 2, 2, 0]));
    let published = ids(&world.publish(envelopes.collect()).expect("published"));
    published.chunks(4).map(|own| own[1..3].to_vec()).collect()
}

fn remaining_ids_by_group(world: &World) -> Vec<Vec<u64>> {
    (0..GROUPS).map(|n| remaining_ids(world, &group(n))).collect()
}

// OPS-001, OPS-002
#[test]
fn envelopes_of_a_conversations_highest_epoch_stay_readable_after_they_expire() {
    let world = world_with_shards(1);
    let topic = group_topic(&group(0));
    // The second post (epoch 2) is followed by a late signature for the first post (epoch 1) and a resend
    // (epoch 0).
    let published = publish_epochs(&world, &group(0), &[1, 2, 0, 2, 1, 0]);
    let spared = [published[1], published[3]];
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)), spared);
    let mut stream = world.open_duplex();
    stream.update(1, vec![topic_query(&topic, 0)], &[]);
    world.settle();
    assert_eq!(delivered_ids(&stream.frames(&world).0)[&topic], spared);
}

// OPS-002
#[test]
fn retained_expired_envelopes_are_deleted_once_a_higher_epoch_is_published() {
    let world = world_with_shards(1);
    publish_epochs(&world, &group(0), &[1, 1]);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)).len(), 2);
    let next = publish_epochs(&world, &group(0), &[2]);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)), next);
}

// OPS-001
#[test]
fn xmtp_message_with_a_higher_epoch_expires_and_does_not_cause_the_latest_post_to_be_deleted() {
    let world = world_with_shards(1);
    let spared = publish_epochs(&world, &group(0), &[1]);
    let of_xmtp = [0, 1].map(|n| large_message(&group(n), 9, b"sender", 0));
    world.publish(of_xmtp.to_vec()).expect("published");
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)), spared);
    assert!(remaining_ids(&world, &group(1)).is_empty());
}

// OPS-002
#[test]
fn epochs_above_the_largest_sql_integer_are_stored_and_treated_as_equal() {
    let world = world_with_shards(1);
    let published = publish_epochs(&world, &group(0), &[7, u64::MAX - 1, u64::MAX]);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)), published[1..]);
}

// OPS-002
#[test]
fn latest_post_stays_readable_from_the_archive_after_expiry_and_schedules_no_further_cleanup() {
    for has_bucket in [false, true] {
        let world = world_with(has_bucket, |configuration| {
            configuration.retention.group_message = RETENTION_SECONDS;
        });
        let spared = publish_two_posts_everywhere(&world);
        let second_post = world.read_all(&group_topic(&group(0)))[1..3].to_vec();
        assert_archived_after(&world, 2);
        assert_archived_after(&world, SWEPT_DAYS + 2);
        assert_eq!(remaining_ids_by_group(&world), spared);
        assert_eq!(world.read_all(&group_topic(&group(0))), second_post);
        assert_eq!(world.alarm_in_ms(SHARD), None);
    }
}

// OPS-002
#[test]
fn latest_post_of_an_idle_group_is_deleted_only_after_both_its_expiry_and_the_idle_timeout() {
    for (idle_days, last_day_kept) in [(10, 10), (1, RETENTION_DAYS)] {
        let world = world_with(false, |configuration| {
            configuration.retention.group_message = RETENTION_SECONDS;
            configuration.budgets.idle_group_seconds = idle_days * 24 * 3_600;
        });
        let spared = publish_epochs(&world, &group(0), &[1, 1]);
        world.advance_ms(last_day_kept * DAY_MS);
        assert_eq!(remaining_ids(&world, &group(0)), spared);
        world.advance_ms(3 * DAY_MS);
        assert!(remaining_ids(&world, &group(0)).is_empty());
    }
}

#[test]
fn deleting_a_topic_also_deletes_envelopes_retained_past_their_expiry() {
    let world = world_with_shards(1);
    let spared = publish_epochs(&world, &group(0), &[1, 1]);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)), spared);
    delete_topic(&world, 0);
    assert!(remaining_ids(&world, &group(0)).is_empty());
}

// OPS-002
#[test]
fn retention_keeps_the_latest_post_of_each_group_after_a_cross_shard_publish() {
    let world = world_with_shards(4);
    let spared = publish_two_posts_everywhere(&world);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids_by_group(&world), spared);
}

// OPS-002
#[test]
fn retention_keeps_the_latest_post_after_a_restore_before_or_after_its_expiry() {
    for days_before in [0, SWEPT_DAYS] {
        let world = world_with_shards(1);
        let spared = publish_two_posts_everywhere(&world);
        world.advance_ms(days_before * DAY_MS);
        world.restore(&world.back_up()).expect("restored");
        // Publish another envelope to schedule a retention pass, because spared envelopes do not schedule
        // one.
        publish_epochs(&world, &group(GROUPS), &[0]);
        world.advance_ms(SWEPT_DAYS * DAY_MS);
        assert_eq!(remaining_ids_by_group(&world), spared);
    }
}

// OPS-002
#[test]
fn retention_keeps_the_latest_post_after_a_reshard_before_or_after_its_expiry() {
    for days_before in [0, SWEPT_DAYS] {
        let world = world_with_shards(1);
        let spared = publish_two_posts_everywhere(&world);
        world.advance_ms(days_before * DAY_MS);
        world.reshard(4);
        // These envelopes schedule a retention pass on every shard.
        let resends = (0..GROUPS).map(|n| large_message(&group(n), 0, b"", u8::MAX));
        world.publish(resends.collect()).expect("published");
        world.advance_ms(SWEPT_DAYS * DAY_MS);
        assert_eq!(remaining_ids_by_group(&world), spared);
    }
}
