//! The rate limits configured by the operator, and the lookup of the limits that apply to a caller
//! (RATE-025).

use std::collections::BTreeMap;

use crate::{CallerId, CallerKind, RateLimitCategory, Rates, TransferKind};

/// The wildcard issuer. An override that uses it matches the JWT subject regardless of the issuer.
const ANY_ISSUER: &str = "*";

/// The rate limits of an IPv6 /48 network, as a multiple of those of a single /64, so that one /64 cannot
/// starve its neighbours.
const QUOTAS_PER_SITE: u64 = 2;

/// The operator's changes to the default rate limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RateSettings {
    /// The maximum memory that each process uses for per-caller rate limit counters, in MiB.
    pub max_memory_mib: u32,
    /// The configured rates, by category and caller kind. An entry without a kind applies to every kind that
    /// has no entry of its own.
    rates: Vec<(RateLimitCategory, Option<CallerKind>, Rates)>,
    /// The per-caller overrides, keyed by the text form of the caller id.
    overrides: BTreeMap<String, Vec<(RateLimitCategory, Rates)>>,
}

impl Default for RateSettings {
    fn default() -> Self {
        Self {
            max_memory_mib: 8,
            rates: Vec::new(),
            overrides: BTreeMap::new(),
        }
    }
}

impl RateSettings {
    /// Parses `value` and sets the rates for `name`, which is either a category, such as `PUBLISH`, or a
    /// category and a caller kind, such as `PUBLISH_API_KEY`.
    ///
    /// # Errors
    /// Fails if the name or the value is invalid. The message is worded to follow the variable's name.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        let without_kind = |kind: CallerKind| {
            let category = name.strip_suffix(&kind.name().to_ascii_uppercase())?;
            Some((category.strip_suffix('_')?, Some(kind)))
        };
        let (name, kind) = CallerKind::ALL
            .into_iter()
            .find_map(without_kind)
            .unwrap_or((name, None));
        let category = RateLimitCategory::ALL
            .into_iter()
            .find(|category| category.name().to_ascii_uppercase() == name)
            .ok_or("does not match any rate limit category")?;
        self.rates.push((category, kind, parse_rates(value)?));
        Ok(())
    }

    /// Sets the rate overrides for individual callers. Entries such as
    /// `api_key:app publish=90000/60 request=unlimited` are separated by semicolons or line breaks.
    ///
    /// # Errors
    /// Returns the first error, prefixed with the caller whose entry is invalid.
    pub fn set_overrides(&mut self, text: &str) -> Result<(), String> {
        for entry in text.split([';', '\n']) {
            let mut words = entry.split_whitespace();
            let Some(name) = words.next() else { continue };
            let caller: CallerId = name.parse().map_err(|error| format!("{name}: {error}"))?;
            let rates = parse_override(words).map_err(|error| format!("{name}: {error}"))?;
            if self.overrides.insert(caller.to_string(), rates).is_some() {
                return Err(format!("{name}: this caller is listed twice"));
            }
        }
        Ok(())
    }

    /// Returns the caller ids to charge when `caller` makes a request in `category`, each with the rates that
    /// apply to it.
    ///
    /// If an override matches, only the id that it specifies is charged, even if that is a whole site (IPv6
    /// /48) or API key. Otherwise both the caller and its site are charged.
    pub(crate) fn rates_to_charge(
        &self,
        category: RateLimitCategory,
        caller: &CallerId,
    ) -> impl Iterator<Item = (CallerId, Rates)> + use<> {
        let overridden = |name: CallerId| self.find_override(category, &name).map(|rates| (name, rates));
        // Agents have no rate limit on envelopes that their streams skip. An agent's rates are lower than an
        // anonymous caller's, so such a caller could otherwise end the agent's stream by flooding one topic.
        let counts = if (category, caller.kind())
            == (
                RateLimitCategory::Transfer(TransferKind::Skipped),
                CallerKind::Agent,
            ) {
            [None, None]
        } else if !self.overrides.is_empty()
            && let Some(count) = caller.aliases().find_map(overridden)
        {
            [Some(count), None]
        } else {
            let rates = self.rates_for_kind(category, caller.kind());
            let site = caller
                .ipv6_site()
                .map(|site| (site, rates.scaled_by(QUOTAS_PER_SITE)));
            [Some((caller.clone(), rates)), site]
        };
        counts.into_iter().flatten()
    }

    fn find_override(&self, category: RateLimitCategory, caller: &CallerId) -> Option<Rates> {
        let of_caller = |caller: &str| {
            let mut rates = self.overrides.get(caller)?.iter();
            rates.find_map(|(other, rates)| (other.name() == category.name()).then_some(*rates))
        };
        of_caller(caller.as_str()).or_else(|| {
            let (_, subject) = caller.as_str().split_once('#')?;
            of_caller(&format!("jwt:{ANY_ISSUER}#{subject}"))
        })
    }

    /// Returns the rates configured for `kind` in `category`, falling back to those of the whole category and
    /// then to the defaults.
    fn rates_for_kind(&self, category: RateLimitCategory, kind: CallerKind) -> Rates {
        let set_for = |kind| {
            let mut rates = self.rates.iter();
            rates.find_map(|(other, of, rates)| {
                ((other.name(), *of) == (category.name(), kind)).then_some(*rates)
            })
        };
        set_for(Some(kind))
            .or_else(|| set_for(None))
            .unwrap_or_else(|| category.default_rates(kind))
    }
}

fn parse_rates(text: &str) -> Result<Rates, String> {
    let rates = text.parse::<Rates>().map_err(|error| error.to_string())?;
    if rates.iter().any(|rate| rate.count() > u64::from(u32::MAX)) {
        return Err(format!("has a count above {}", u32::MAX));
    }
    Ok(rates)
}

fn parse_override<'a>(
    words: impl Iterator<Item = &'a str>,
) -> Result<Vec<(RateLimitCategory, Rates)>, String> {
    let mut all = Vec::new();
    for word in words {
        let (category, rates) = word
            .split_once('=')
            .and_then(|(name, rates)| Some((RateLimitCategory::from_name(name)?, rates)))
            .ok_or_else(|| format!("{word:?} is not of the form <category>=<rates>"))?;
        if all.iter().any(|(other, _)| *other == category) {
            return Err(format!("{} is set twice", category.name()));
        }
        all.push((category, parse_rates(rates)?));
    }
    if all.is_empty() {
        return Err("expected <category>=<rates> after this caller".to_owned());
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    // RATE-025
    #[test]
    fn the_most_specific_rate_setting_takes_precedence() {
        let mut settings = RateSettings::default();
        settings.set("UPLOAD", "1/1").unwrap();
        settings.set("UPLOAD_JWT", "2/1").unwrap();
        settings.set("UPLOAD_API_KEY", "unlimited").unwrap();
        settings
            .set_overrides("jwt:*#ann upload=3/1; jwt:a#ann upload=4/1\njwt:a#bob push=5/1;")
            .unwrap();
        let rates = |category, caller: &str| {
            let (_, rates) = settings
                .rates_to_charge(category, &caller.parse().unwrap())
                .next()
                .unwrap();
            rates.to_string()
        };
        let callers = [
            "ip:192.0.2.1",
            "jwt:a#bob",
            "jwt:b#ann",
            "jwt:a#ann",
            "api_key:ann",
        ];
        assert_eq!(
            callers.map(|caller| rates(RateLimitCategory::Upload, caller)),
            ["1/1", "2/1", "3/1", "4/1", "unlimited"]
        );
        assert_eq!(rates(RateLimitCategory::Push, "jwt:a#ann"), "2000/60,20000/3600");
    }

    #[test]
    fn an_invalid_setting_is_rejected_with_a_descriptive_error() {
        for (text, fault) in [
            ("publish=1/1", "a caller must be"),
            ("api_key:a", "<rates> after this caller"),
            (
                "api_key:a ip:192.0.2.1 publish=1/1",
                "is not of the form <category>",
            ),
            ("api_key:a publish=1/1 publish=2/1", "set twice"),
            ("api_key:a publish=4294967296/60", "count above"),
            (
                "ip:2001:db8::1 push=1/1; ip:2001:db8::2 upload=1/1",
                "caller is listed twice",
            ),
        ] {
            let error = RateSettings::default().set_overrides(text).unwrap_err();
            assert!(error.contains(fault), "{error}");
        }
        for name in ["IP", "publish", "PUBLISH_USER", "PUBLISHIP"] {
            assert!(RateSettings::default().set(name, "1/1").is_err(), "{name}");
        }
    }
}
