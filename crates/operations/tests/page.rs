//! Checks that the variable names, ranges and defaults in `docs/configuration.md` match the code.

use std::collections::BTreeSet;

use conclave_operations::configuration::{ConfigurationError, Settings, VariableValue, variables};

const PAGE: &str = include_str!("../../../docs/configuration.md");

/// Sample values for the `<…>` placeholders in variable names.
const PLACEHOLDERS: [(&str, &str); 2] = [("<number>", "1"), ("<name>", "ops")];

/// A row from one of the variable tables in `docs/configuration.md`.
struct Row {
    name: &'static str,
    value: &'static str,
    default: &'static str,
}

fn rows() -> Vec<Row> {
    let cells = |line: &'static str| {
        line.trim_matches('|')
            .split('|')
            .map(str::trim)
            .collect::<Vec<_>>()
    };
    PAGE.lines()
        .filter(|line| line.starts_with("| `CONCLAVE_"))
        .map(|line| match cells(line)[..] {
            [name, value, default, _] => Row {
                name: code(name).expect("a name is code"),
                value,
                default,
            },
            _ => panic!("four cells: {line}"),
        })
        .collect()
}

/// Returns a cell's text without the backticks, if the whole cell is code.
fn code(cell: &'static str) -> Option<&'static str> {
    cell.strip_prefix('`')?.strip_suffix('`')
}

/// Settings that let every other variable reach its documented minimum.
const ROOM_BELOW: [(&str, &str); 5] = [
    ("CONCLAVE_KEEPALIVE_INTERVAL_MS", "100"),
    ("CONCLAVE_MAX_ENVELOPE_BYTES", "1"),
    ("CONCLAVE_DEFAULT_QUERY_LIMIT", "1"),
    ("CONCLAVE_MAX_UPDATE_ADDS", "1"),
    ("CONCLAVE_MAX_STATIC_TOPICS", "1"),
];

/// Settings that let every other variable reach its documented maximum.
const ROOM_ABOVE: [(&str, &str); 4] = [
    ("CONCLAVE_MAX_RESPONSE_BYTES", "26214400"),
    ("CONCLAVE_MAX_PONG_WAIT_MS", "4294967295"),
    ("CONCLAVE_MAX_QUERY_LIMIT", "4294967295"),
    ("CONCLAVE_MAX_STREAM_TOPICS", "4294967295"),
];

/// Settings that turn authentication on, so that credential variables are read.
const CREDENTIALS: [(&str, &str); 2] = [
    ("CONCLAVE_AUTH_ENABLED", "true"),
    ("CONCLAVE_AUTH_API_KEY_page", "0123456789abcdef0123456789abcdef"),
];

impl Row {
    /// Returns the minimum and maximum, if the row has a numeric range.
    fn range(&self) -> Option<(u64, u64)> {
        let range = self.value.split(',').next()?;
        let (min, max) = range.split_once(" to ")?;
        Some((min.parse().ok()?, max.parse().ok()?))
    }

    /// Returns the variable's name with its placeholders filled in.
    fn variable(&self) -> String {
        PLACEHOLDERS
            .iter()
            .fold(self.name.to_owned(), |name, (placeholder, instead)| {
                name.replace(placeholder, instead)
            })
    }

    /// Reads the settings with this variable set to `value`, or unset, plus the variables in `beside`.
    fn read(&self, value: Option<&str>, beside: &[(&str, &str)]) -> Result<Settings, ConfigurationError> {
        let is_credential = self.name.starts_with("CONCLAVE_AUTH_");
        let others = [("CONCLAVE_IDENTIFIER", "page")]
            .into_iter()
            .chain(beside.iter().copied())
            .chain(CREDENTIALS.into_iter().filter(|_| is_credential))
            .filter(|(name, _)| *name != self.name)
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let own = value.map(|value| (self.variable(), value.to_owned()));
        let texts = others
            .chain(own)
            .map(|(name, value)| (name, VariableValue::Text(value)));
        // Use 0 as the current time, so that the maximum retention period does not overflow the expiry time.
        Settings::from_variables(texts, 0)
    }
}

#[test]
fn the_docs_list_exactly_the_supported_variables() {
    let documented: BTreeSet<String> = rows().iter().map(|row| row.name.to_owned()).collect();
    let read: BTreeSet<String> = variables::all_names().into_iter().collect();
    assert_eq!(documented, read);
    assert_eq!(documented.len(), rows().len(), "each stands once");
}

#[test]
fn documented_range_limits_are_accepted_and_values_outside_them_are_rejected() {
    let check_rejected = |row: &Row, value: u64, beside: &[(&str, &str)]| {
        let error = row.read(Some(&value.to_string()), beside).expect_err(row.name);
        let ConfigurationError::Variable { name, .. } = &error else {
            panic!("{}: {error}", row.name)
        };
        // If two variables constrain each other, the error may name either.
        assert!(name == row.name || row.value.contains(name.as_str()), "{error}");
    };
    let mut ranges = 0;
    for row in rows() {
        let Some((min, max)) = row.range() else { continue };
        ranges += 1;
        for (value, beside) in [(min, &ROOM_BELOW[..]), (max, &ROOM_ABOVE)] {
            let settings = row.read(Some(&value.to_string()), beside);
            assert!(settings.is_ok(), "{}={value}: {:?}", row.name, settings.err());
        }
        if let Some(below) = min.checked_sub(1) {
            check_rejected(&row, below, &ROOM_BELOW);
        }
        check_rejected(&row, max + 1, &ROOM_ABOVE);
    }
    assert!(ranges > 25, "the ranges of the page are read");
}

#[test]
fn documented_defaults_match_the_actual_defaults() {
    let mut defaults = 0;
    for row in rows() {
        let Some(default) = code(row.default) else {
            continue;
        };
        defaults += 1;
        let unset = row.read(None, &[]).expect("usable");
        let set = row.read(Some(default), &[]).expect(row.name);
        assert_eq!(unset.registry, set.registry, "{}", row.name);
        assert_eq!(unset.backend, set.backend, "{}", row.name);
        assert_eq!(unset.credentials, set.credentials, "{}", row.name);
    }
    assert!(defaults > 25, "the defaults of the page are read");
}
