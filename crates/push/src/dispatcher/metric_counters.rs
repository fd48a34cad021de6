//! The counters behind the push metrics. They are persisted, because the Dispatcher is evicted from memory
//! whenever it is idle.

use conclave_sql::{Sql, SqlError, Value};

use crate::target::PushChannel;

/// A push metric counter and its labels. The labels are constants, so caller data cannot leak into the
/// metrics (PUSH-254).
pub(super) enum PushCounter {
    Recipients(&'static str),
    Subscriptions(&'static str),
    Deliveries(PushChannel, &'static str),
}

impl PushCounter {
    pub(super) fn add(self, sql: &impl Sql, count: usize) -> Result<(), SqlError> {
        if count == 0 {
            return Ok(());
        }
        let name = match self {
            Self::Recipients(action) => format!("recipients {action}"),
            Self::Subscriptions(action) => format!("subscriptions {action}"),
            Self::Deliveries(channel, outcome) => format!("deliveries {} {outcome}", channel.name()),
        };
        sql.execute(
            "INSERT INTO counter (name, value) VALUES (?1, ?2) ON CONFLICT (name) DO UPDATE SET value = value + ?2",
            &[name.into(), Value::integer(count as u64)?],
        )
    }
}

/// Returns the name and value of every non-zero counter. Each name is a metric family followed by its label
/// values, such as `deliveries http delivered`.
///
/// # Errors
/// The database failed.
pub fn read_counts(sql: &impl Sql) -> Result<Vec<(String, u64)>, SqlError> {
    let rows = sql.query("SELECT name, value FROM counter", &[])?;
    rows.iter()
        .map(|row| Ok((row.text(0)?.to_owned(), row.unsigned(1)?)))
        .collect()
}
