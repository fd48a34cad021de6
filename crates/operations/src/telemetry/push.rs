//! Formats the Dispatcher's counters, with the names of the OPS catalogue. They count for the whole deployment.

use super::exposition::Text;

/// Each family with its labels and help text.
const FAMILIES: [(&str, &[&str], &str); 3] = [
    (
        "recipients",
        &["action"],
        "Push recipients of the whole deployment, by action.",
    ),
    (
        "subscriptions",
        &["action"],
        "Push subscriptions of the whole deployment, by action.",
    ),
    (
        "deliveries",
        &["channel", "outcome"],
        "Ended push deliveries of the whole deployment, by channel and outcome.",
    ),
];

/// `counts` has names like `deliveries http delivered`.
pub(super) fn counters(text: &mut Text, counts: &[(String, u64)]) {
    for (family, labels, help) in FAMILIES {
        let name = format!("xmtp_push_{family}_total");
        let samples = counts
            .iter()
            .filter_map(|(key, count)| Some((key.strip_prefix(family)?, count)));
        for (index, (values, count)) in samples.enumerate() {
            if index == 0 {
                text.family(&name, "counter", help);
            }
            text.sample(
                &name,
                &Vec::from_iter(labels.iter().copied().zip(values.split_whitespace())),
                count,
            );
        }
    }
}
