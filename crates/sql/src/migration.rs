//! Applies schema migrations to a database.
//!
//! Applied versions are recorded in a table, because a Durable Object does not support `user_version`.

use crate::{Sql, SqlError};

/// Why a schema is not up to date.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MigrationError {
    /// The database failed or contains invalid data.
    #[error(transparent)]
    Storage(#[from] SqlError),
    /// The database was written by a later build.
    #[error("it has schema version {found}, and this build knows up to {known}")]
    LaterSchema {
        /// The version found.
        found: u64,
        /// The latest version of this build.
        known: u64,
    },
}

/// The statements that upgrade a schema by one version. Never edit one that was released. Append another.
pub type Migration = &'static [&'static str];

/// Applies the missing `migrations`, each in its own transaction.
///
/// # Errors
/// The database fails, or has a later version than `migrations` lead to.
pub fn migrate(sql: &impl Sql, migrations: &[Migration]) -> Result<(), MigrationError> {
    sql.execute(
        "CREATE TABLE IF NOT EXISTS migration (version INTEGER PRIMARY KEY)",
        &[],
    )?;
    let rows = sql.query("SELECT coalesce(max(version), 0) FROM migration", &[])?;
    let found = rows.first().map_or(Ok(0), |row| row.unsigned(0))?;
    let known = migrations.len() as u64;
    if found > known {
        return Err(MigrationError::LaterSchema { found, known });
    }
    for (version, statements) in (1u32..).zip(migrations) {
        if u64::from(version) <= found {
            continue;
        }
        sql.transaction(|| {
            statements
                .iter()
                .try_for_each(|statement| sql.execute(statement, &[]))?;
            sql.execute("INSERT INTO migration (version) VALUES (?)", &[version.into()])
        })?;
    }
    Ok(())
}

#[cfg(all(test, feature = "rusqlite"))]
mod tests {
    use super::*;
    use crate::native::Database;

    const FIRST: Migration = &["CREATE TABLE a (x INTEGER)"];
    const SECOND: Migration = &["CREATE TABLE b (x INTEGER)", "INSERT INTO b VALUES (1)"];

    #[test]
    fn each_version_is_applied_once_and_a_later_schema_is_refused() {
        let database = Database::in_memory().expect("a database");
        migrate(&database, &[FIRST]).expect("the first version");
        migrate(&database, &[FIRST, SECOND]).expect("the second version");
        migrate(&database, &[FIRST, SECOND]).expect("nothing to do");
        assert_eq!(database.query("SELECT x FROM b", &[]).expect("rows").len(), 1);
        assert_eq!(
            migrate(&database, &[FIRST]),
            Err(MigrationError::LaterSchema { found: 2, known: 1 })
        );
    }

    #[test]
    fn a_failed_version_leaves_nothing_behind() {
        let database = Database::in_memory().expect("a database");
        assert!(migrate(&database, &[&["CREATE TABLE c (x INTEGER)", "nonsense"]]).is_err());
        assert!(database.query("SELECT * FROM c", &[]).is_err());
        assert_eq!(migrate(&database, &[FIRST]), Ok(()));
    }
}
