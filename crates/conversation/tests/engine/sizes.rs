//! Tests how many bytes a post leaves at the backend.

use super::world::World;

#[test]
fn a_post_among_four_leaves_at_most_75_kib() {
    let mut world = World::new(4);
    let everyone = world.everyone();
    let mut post = || {
        let before = world.router.log.len();
        world.send(0, &everyone, "a post of ordinary length, as people write them");
        world.settle();
        let published = world.router.log[before..].iter();
        published
            .map(|ordered| ordered.envelope.data.len())
            .sum::<usize>()
    };
    // The first two posts carry the members' cards.
    let [_, _, later] = [post(), post(), post()];
    assert!((1..=75 * 1_024).contains(&later), "{later} bytes");
}
