//! Stable sorting with a small code footprint.
//!
//! The standard sort is monomorphised for every element type and comparator, and each copy adds to the
//! client's download size. These functions sort indices with a single shared copy, then permute the elements.

use std::cmp::Ordering;

/// Stably sorts `items` by `key`, like [`slice::sort_by_key`] but with less generated code.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    by(items, |one, other| key(one).cmp(&key(other)));
}

/// Stably sorts `items` with `compare`, like [`slice::sort_by`] but with less generated code.
pub fn by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    for (one, other) in compute_swaps(items.len(), &|one, other| compare(&items[one], &items[other])) {
        items.swap(one, other);
    }
}

/// Returns the swaps that sort `length` elements.
fn compute_swaps(length: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources: Vec<usize> = (0..length).collect();
    sources.sort_unstable_by(|&one, &other| compare(one, other).then(one.cmp(&other)));
    let mut swaps = Vec::new();
    // Walk each cycle of the permutation once. A position that is its own source is done.
    for start in 0..length {
        let mut position = start;
        loop {
            let source = std::mem::replace(&mut sources[position], position);
            if source == start {
                break;
            }
            swaps.push((position, source));
            position = source;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    proptest::proptest! {
        #[test]
        fn by_key_matches_the_standard_stable_sort(mut items: Vec<(u8, u8)>) {
            let mut expected = items.clone();
            expected.sort_by_key(|item| item.0 % 8);
            super::by_key(&mut items, |item| item.0 % 8);
            proptest::prop_assert_eq!(items, expected);
        }
    }
}
