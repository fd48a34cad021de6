//! Tests that retention spares the envelopes of a conversation's latest post, wherever they have been moved.

use conclave_proto::xmtp::backend::v1::ClientEnvelope;
use conclave_topiclog::shard::retention::KEPT_HEAD_BYTES;

use super::{
    archive::{DAY_MS, SHARD, assert_archived_after, delete_topic, world_with},
    client::*,
    edition::Edition,
    reshard::GROUPS,
    subscribe::delivered_ids,
    world::{World, with_shards},
};

const RETENTION_DAYS: u64 = 3;
/// By this many days after its publish, a pass has seen an envelope as expired.
const SWEPT_DAYS: u64 = RETENTION_DAYS + 2;
const RETENTION_SECONDS: u64 = RETENTION_DAYS * DAY_MS / 1_000;

fn world_with_shards(shard_count: u32) -> World {
    let mut configuration = with_shards(shard_count);
    configuration.retention.group_message = RETENTION_SECONDS;
    World::with_configuration(configuration)
}

/// Builds a group message that is large enough to be archived, and too large to stay as the head of its
/// topic.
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

/// Publishes two posts and a resend to every group in one call. Returns the ids of each group's second post.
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
fn the_highest_epoch_of_a_conversation_outlives_its_expiry_and_stays_readable() {
    let world = world_with_shards(1);
    let topic = group_topic(&group(0));
    // A late signature for the first post and a resend follow the second post.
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
fn a_higher_epoch_releases_the_spared_envelopes() {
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
fn an_xmtp_message_expires_whatever_its_epoch_and_releases_no_conversation_frame() {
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
fn epochs_beyond_the_largest_sql_integer_are_stored_and_count_as_equal() {
    let world = world_with_shards(1);
    let published = publish_epochs(&world, &group(0), &[7, u64::MAX - 1, u64::MAX]);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)), published[1..]);
}

// OPS-002
#[test]
fn spared_envelopes_set_no_alarm_and_keep_no_other_body_in_the_archive() {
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
fn the_limit_for_idle_groups_ends_the_sparing_but_never_before_the_expiry() {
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
fn deleting_a_topic_deletes_its_spared_envelopes() {
    let world = world_with_shards(1);
    let spared = publish_epochs(&world, &group(0), &[1, 1]);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids(&world, &group(0)), spared);
    delete_topic(&world, 0);
    assert!(remaining_ids(&world, &group(0)).is_empty());
}

// OPS-002
#[test]
fn a_publish_that_spans_shards_keeps_its_epochs() {
    let world = world_with_shards(4);
    let spared = publish_two_posts_everywhere(&world);
    world.advance_ms(SWEPT_DAYS * DAY_MS);
    assert_eq!(remaining_ids_by_group(&world), spared);
}

// OPS-002
#[test]
fn epochs_survive_a_backup_and_restore_both_before_and_after_their_expiry() {
    for days_before in [0, SWEPT_DAYS] {
        let world = world_with_shards(1);
        let spared = publish_two_posts_everywhere(&world);
        world.advance_ms(days_before * DAY_MS);
        world.restore(&world.back_up()).expect("restored");
        // This envelope schedules a pass, which the spared ones do not.
        publish_epochs(&world, &group(GROUPS), &[0]);
        world.advance_ms(SWEPT_DAYS * DAY_MS);
        assert_eq!(remaining_ids_by_group(&world), spared);
    }
}

// OPS-002
#[test]
fn epochs_survive_a_reshard_both_before_and_after_their_expiry() {
    for days_before in [0, SWEPT_DAYS] {
        let world = world_with_shards(1);
        let spared = publish_two_posts_everywhere(&world);
        world.advance_ms(days_before * DAY_MS);
        world.reshard(4);
        // These envelopes schedule a pass on every shard.
        let resends = (0..GROUPS).map(|n| large_message(&group(n), 0, b"", u8::MAX));
        world.publish(resends.collect()).expect("published");
        world.advance_ms(SWEPT_DAYS * DAY_MS);
        assert_eq!(remaining_ids_by_group(&world), spared);
    }
}
