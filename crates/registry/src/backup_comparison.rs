//! Compares the Registry with a backup of it. A restore keeps a Registry that lacks nothing, because
//! replacing it would undo the revocations made since the backup.
//!
//! Only permanent facts are compared. Suspensions and tokens come and go, so their absence proves nothing.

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

/// The result of comparing the Registry with one page of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupComparison {
    /// The number of keys, registrations, retirements and erasures that only the page has.
    pub missing: u64,
    /// Whether nobody has registered with this Registry.
    pub is_empty: bool,
}

impl<S: Sql> Registry<S> {
    /// Compares the Registry with one page of a Registry's backup.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the page's rows are malformed, and `INTERNAL` if storage fails.
    pub fn compare_with_backup(&self, page: &BackupPage) -> Result<BackupComparison, Status> {
        let mut missing = 0;
        for rows in &page.rows {
            if let Some(fact) = PERMANENT_FACTS.iter().find(|fact| fact.table == rows.table) {
                missing += self.count_missing(fact, rows)?;
            }
        }
        let is_empty = !self.row_exists("SELECT 1 FROM agent LIMIT 1", &[])?;
        Ok(BackupComparison { missing, is_empty })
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
