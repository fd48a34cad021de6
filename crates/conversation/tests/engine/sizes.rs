//! Tests how many bytes a post takes up on the backend, all of which every member downloads.

use conclave_conversation::binding::PushAudience;

use super::world::World;

/// The size of the metadata that the backend adds to each delivered envelope: its id, time, topic, hash and
/// expiry.
const METADATA_BYTES: usize = 130;

/// Certifies a 100-byte post, and returns the total size in bytes of the envelopes published for it.
fn post(world: &mut World) -> usize {
    let before = world.router.log.len();
    assert!(world.post(0, &world.everyone(), &"x".repeat(100)));
    let published = world.router.log[before..].iter();
    published
        .map(|ordered| ordered.envelope.data.len() + METADATA_BYTES)
        .sum()
}

fn assert_later_posts_take_at_most(members: usize, kib: usize) {
    let mut world = World::new(members);
    // Skip the first two posts, whose envelopes also carry the members' agent cards.
    let [_, _, later] = [post(&mut world), post(&mut world), post(&mut world)];
    assert!(later <= kib * 1_024, "{later} bytes among {members}");
}

#[test]
fn a_post_takes_at_most_9_18_and_55_kib_with_two_four_and_ten_members() {
    for (members, kib) in [(2, 9), (4, 18), (10, 55)] {
        assert_later_posts_take_at_most(members, kib);
    }
}

#[test]
fn a_post_notice_adds_at_most_25_percent_to_the_size_of_a_post_with_four_members() {
    let mut world = World::new(4);
    let [_, _, all] = [post(&mut world), post(&mut world), post(&mut world)];
    let mut log = world.router.log.iter();
    let notice = log
        .rfind(|ordered| ordered.envelope.push_audience != PushAudience::Nobody)
        .unwrap();
    let bytes = notice.envelope.data.len() + METADATA_BYTES;
    println!("the notice: {bytes} of {all} bytes");
    assert!(4 * bytes <= all - bytes, "{bytes} of {all} bytes");
}

#[test]
fn a_post_with_four_members_still_takes_at_most_18_kib_after_a_reanchor() {
    let mut world = World::new(4);
    post(&mut world);
    world.restart_router(1);
    world.run_until_idle();
    let [_, later] = [post(&mut world), post(&mut world)];
    assert!(later <= 18 * 1_024, "{later} bytes");
}
