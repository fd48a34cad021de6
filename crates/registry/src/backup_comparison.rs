//! Compares the Registry with a backup of it. A restore keeps a Registry that lacks nothing, because
//! replacing it would undo the revocations made since the backup.
//!
//! Only permanent facts are compared. Suspensions and tokens come and go, so their absence proves nothing.
//!
//! The comparison also tells whether replacing the Registry would discard its sealing secret.

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{BackupPage, SqlValue, backup_page::Rows, sql_value::Kind};
use conclave_sql::{Sql, Value};

use crate::{Registry, failure::Failure};

/// A kind of row that a Registry never loses, unless its storage is lost or rolled back.
struct PermanentFact {
    table: &'static str,
    /// The columns of a backed-up row that are bound to `query`, in order.
    columns: &'static [&'static str],
    /// A query that returns a row if the Registry has this fact, or a later state of it.
    query: &'static str,
}

const PERMANENT_FACTS: [PermanentFact; 5] = [
    PermanentFact {
        table: "foundation",
        columns: &["signer"],
        query: "SELECT 1 FROM foundation WHERE signer = ?",
    },
    PermanentFact {
        table: "rotation",
        columns: &["id", "signed"],
        query: "SELECT 1 FROM rotation WHERE id = ? AND signed = ?",
    },
    PermanentFact {
        table: "agent",
        columns: &["agent_id"],
        query: "SELECT 1 FROM agent WHERE agent_id = ?",
    },
    // A device that is missing altogether is already counted as an agent.
    PermanentFact {
        table: "device",
        columns: &["agent_name", "retired_ms", "user_id"],
        query: "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM device WHERE agent_name = ?1 \
            AND (?2 IS NOT NULL AND retired_ms IS NULL OR length(?3) = 0 AND length(user_id) > 0))",
    },
    PermanentFact {
        table: "erased",
        columns: &["is_file", "id"],
        query: "SELECT 1 FROM erased WHERE is_file = ? AND id = ?",
    },
];

/// A backup's sealing secret, which is found if the Registry has the same one.
const SEALING_SECRET: PermanentFact = PermanentFact {
    table: "sealing_secret",
    columns: &["secret"],
    query: "SELECT 1 FROM sealing_secret WHERE secret = ?",
};

/// The keys of a backup, which are found if the Registry had them when it derived its sealing secret. These
/// are the conditions under which `sealing` keeps that secret for a backup that has none.
const KEYS_BEFORE_SEALING_SECRET: [PermanentFact; 2] = [
    PermanentFact {
        table: "foundation",
        columns: &["signer"],
        query: "SELECT 1 FROM sealing_secret WHERE signer = ?",
    },
    PermanentFact {
        table: "rotation",
        columns: &["id"],
        query: "SELECT 1 FROM sealing_secret WHERE rotation_count >= ?",
    },
];

/// The result of comparing the Registry with one page of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupComparison {
    /// The number of keys, registrations, retirements and erasures that only the page has.
    pub missing: u64,
    /// Whether nobody has registered with this Registry.
    pub is_empty: bool,
    /// Whether the page's sealing secret is the Registry's, or `None` if the page has no secret.
    pub has_same_secret: Option<bool>,
    /// Whether the page has a key that the Registry did not have when it derived its sealing secret. If no
    /// page has a secret, restoring such a backup derives one again instead of keeping the Registry's.
    pub has_key_unknown_to_secret: bool,
}

impl<S: Sql> Registry<S> {
    /// Compares the Registry with one page of a Registry's backup.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the page's rows are malformed, and `INTERNAL` if storage fails.
    pub fn compare_with_backup(&self, page: &BackupPage) -> Result<BackupComparison, Status> {
        let holds_secret = |rows: &Rows| rows.table == SEALING_SECRET.table && !rows.values.is_empty();
        let has_secret = page.rows.iter().any(holds_secret);
        let other_secrets = self.count_missing_in_page(&[SEALING_SECRET], page)?;
        Ok(BackupComparison {
            missing: self.count_missing_in_page(&PERMANENT_FACTS, page)?,
            is_empty: !self.row_exists("SELECT 1 FROM agent LIMIT 1", &[])?,
            has_same_secret: has_secret.then_some(other_secrets == 0),
            has_key_unknown_to_secret: self.count_missing_in_page(&KEYS_BEFORE_SEALING_SECRET, page)? > 0,
        })
    }

    fn count_missing_in_page(&self, facts: &[PermanentFact], page: &BackupPage) -> Result<u64, Failure> {
        let mut missing = 0;
        for rows in &page.rows {
            if let Some(fact) = facts.iter().find(|fact| fact.table == rows.table) {
                missing += self.count_missing(fact, rows)?;
            }
        }
        Ok(missing)
    }

    fn count_missing(&self, fact: &PermanentFact, rows: &Rows) -> Result<u64, Failure> {
        let find = |name: &&str| rows.columns.iter().position(|column| column == name);
        let positions = fact.columns.iter().map(find).collect::<Option<Vec<_>>>();
        let positions = positions
            .filter(|_| rows.values.len().is_multiple_of(rows.columns.len()))
            .ok_or_else(|| {
                let message = format!("the backup's rows of the table {} are malformed", fact.table);
                Failure(Status::invalid_argument(message))
            })?;
        let mut missing = 0;
        for row in rows.values.chunks(rows.columns.len()) {
            let values = positions.iter().map(|&at| to_parameter(&row[at]));
            let values = values.collect::<Result<Vec<_>, _>>()?;
            missing += u64::from(!self.row_exists(fact.query, &values)?);
        }
        Ok(missing)
    }
}

fn to_parameter(value: &SqlValue) -> Result<Value, Failure> {
    Ok(match value.kind.clone() {
        None => Value::Null,
        Some(Kind::Integer(number)) => Value::integer(number)?,
        Some(Kind::Text(text)) => Value::Text(text),
        Some(Kind::Blob(bytes)) => Value::Blob(bytes),
    })
}
