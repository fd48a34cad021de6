//! Formats the push Dispatcher's counters under their names in the OPS catalogue. The counters cover the
//! whole deployment.

use super::exposition::MetricsWriter;

/// Each push metric family with its labels and help text.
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
        "Completed push deliveries of the whole deployment, by channel and outcome.",
    ),
];

/// Writes the push counters to `text`. Each name in `counts` is a metric family followed by its label values,
/// such as `deliveries http delivered`.
pub(super) fn write_counters(text: &mut MetricsWriter, counts: &[(String, u64)]) {
    for (family, labels, help) in FAMILIES {
        let name = format!("xmtp_push_{family}_total");
        let samples = counts
            .iter()
            .filter_map(|(key, count)| Some((key.strip_prefix(family)?, count)));
        for (index, (values, count)) in samples.enumerate() {
            if index == 0 {
                text.write_family(&name, "counter", help);
            }
            text.write_sample(
                &name,
                &Vec::from_iter(labels.iter().copied().zip(values.split_whitespace())),
                count,
            );
        }
    }
}
