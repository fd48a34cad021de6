//! Where Cloudflare creates a deployment's Durable Objects.

/// The location for new Durable Objects. An object never moves, so its location is fixed by the first call to
/// it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DurableObjectPlacement {
    /// The preferred region. Without it, an object is created near its first caller.
    pub location_hint: Option<&'static str>,
    /// The legal jurisdiction that Durable Objects must stay in, such as `eu`.
    pub jurisdiction: Option<&'static str>,
}

impl DurableObjectPlacement {
    pub(crate) const LOCATION_HINTS: &[&str] = &[
        "wnam", "enam", "sam", "weur", "eeur", "apac", "apac-ne", "apac-se", "oc", "afr", "me",
    ];
    pub(crate) const JURISDICTIONS: &[&str] = &["eu", "us", "fedramp", "fedramp-high"];
}

#[cfg(test)]
mod tests {
    use crate::configuration::{Settings, VariableValue};

    #[test]
    fn settings_accept_only_known_location_hints_and_jurisdictions() {
        let read = |hint: &str, jurisdiction: &str| {
            let variables = [
                ("CONCLAVE_IDENTIFIER", "x"),
                ("CONCLAVE_LOCATION_HINT", hint),
                ("CONCLAVE_JURISDICTION", jurisdiction),
            ];
            let settings = Settings::from_variables(
                variables.map(|(name, text)| (name, VariableValue::Text(text.to_owned()))),
                0,
            );
            settings
                .ok()
                .map(|Settings { placement, .. }| (placement.location_hint, placement.jurisdiction))
        };
        assert_eq!(read("weur", "eu"), Some((Some("weur"), Some("eu"))));
        assert_eq!(read("", ""), Some((None, None)));
        assert_eq!(read("eu", ""), None);
        assert_eq!(read("", "EU"), None);
    }
}
