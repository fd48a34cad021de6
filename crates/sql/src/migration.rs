//! Creates a database's tables and migrates them after an upgrade. Start at [`Schema`].
//!
//! Applied versions are recorded in a table, because Durable Objects do not support `user_version`.

use crate::{Sql, SqlError};

/// The reason a database could not be migrated to the current schema version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MigrationError {
    /// The database failed or contains invalid data.
    #[error(transparent)]
    Storage(#[from] SqlError),
    /// The database's schema version is older than the baseline, the oldest that this build supports.
    #[error(
        "it has schema version {found}, but this build requires at least {baseline}; run the build that \
         wrote it, or start with empty storage"
    )]
    EarlierSchema {
        /// The database's schema version.
        found: u64,
        /// The oldest schema version that this build supports.
        baseline: u32,
    },
    /// The database was written by a newer build.
    #[error("it has schema version {found}, but this build only supports up to {known}")]
    LaterSchema {
        /// The database's schema version.
        found: u64,
        /// The newest schema version that this build supports.
        known: u32,
    },
}

/// A database's baseline tables and the migrations that follow them, which together define the versions that
/// this build can open. Never edit a released statement; append a migration instead.
#[derive(Clone, Copy, Debug)]
pub struct Schema {
    /// The oldest supported schema version. Versions start at 1.
    pub baseline: u32,
    /// The statements that create the baseline schema in an empty database.
    pub tables: &'static [&'static str],
    /// The statements that upgrade the database to each version after the baseline, in order.
    pub migrations: &'static [&'static [&'static str]],
}

impl Schema {
    /// Returns the latest schema version, which new and migrated databases have.
    #[must_use]
    pub const fn current_version(&self) -> u32 {
        self.baseline + self.migrations.len() as u32
    }

    /// Migrates a database to the current version, applying each missing version in its own transaction.
    ///
    /// # Errors
    /// Fails on a database error, or if this schema does not support the stored version. In the latter case
    /// the database is left unchanged.
    pub fn migrate(&self, sql: &impl Sql) -> Result<(), MigrationError> {
        let baseline = self.baseline;
        let known = self.current_version();
        let stored = stored_version(sql)?;
        match stored {
            Some(found) if found < u64::from(baseline) => {
                return Err(MigrationError::EarlierSchema { found, baseline });
            }
            Some(found) if found > u64::from(known) => {
                return Err(MigrationError::LaterSchema { found, known });
            }
            _ => {}
        }
        let steps = (baseline..).zip(std::iter::once(&self.tables).chain(self.migrations));
        for (version, statements) in steps {
            if stored.is_some_and(|found| found >= u64::from(version)) {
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
}

/// Returns the latest schema version applied to the database, or `None` if the database is empty.
fn stored_version(sql: &impl Sql) -> Result<Option<u64>, SqlError> {
    sql.execute(
        "CREATE TABLE IF NOT EXISTS migration (version INTEGER PRIMARY KEY)",
        &[],
    )?;
    let rows = sql.query("SELECT version FROM migration ORDER BY version DESC LIMIT 1", &[])?;
    rows.first().map(|row| row.unsigned(0)).transpose()
}

#[cfg(all(test, feature = "rusqlite"))]
mod tests {
    use super::*;
    use crate::native::Database;

    const FIRST: Schema = Schema {
        baseline: 5,
        tables: &["CREATE TABLE a (x INTEGER)", "INSERT INTO a VALUES (1)"],
        migrations: &[],
    };
    const NEXT: Schema = Schema {
        migrations: &[&["UPDATE a SET x = x + 1"]],
        ..FIRST
    };

    fn create_database(schema: Schema) -> Database {
        let database = Database::in_memory().expect("a database");
        schema.migrate(&database).expect("the tables");
        database
    }

    fn version_and_value(database: &Database) -> (Option<u64>, u64) {
        let rows = database.query("SELECT x FROM a", &[]).expect("rows");
        let value = rows.first().expect("a row").unsigned(0).expect("a number");
        (stored_version(database).expect("a version"), value)
    }

    #[test]
    fn a_migration_is_applied_exactly_once_to_both_existing_and_new_databases() {
        for database in [FIRST, NEXT].map(create_database) {
            assert_eq!(NEXT.migrate(&database), Ok(()));
            assert_eq!(version_and_value(&database), (Some(6), 2));
        }
    }

    #[test]
    fn migrate_rejects_an_unsupported_schema_version_without_changing_the_database() {
        for (baseline, rejection) in [
            (
                4,
                MigrationError::EarlierSchema {
                    found: 4,
                    baseline: 5,
                },
            ),
            (7, MigrationError::LaterSchema { found: 7, known: 6 }),
        ] {
            let database = create_database(Schema { baseline, ..FIRST });
            assert_eq!(NEXT.migrate(&database), Err(rejection));
            assert_eq!(version_and_value(&database), (Some(baseline.into()), 1));
        }
    }

    #[test]
    fn a_failed_migration_is_rolled_back() {
        let database = create_database(FIRST);
        let failing = Schema {
            migrations: &[&["UPDATE a SET x = 9", "nonsense"]],
            ..FIRST
        };
        assert!(failing.migrate(&database).is_err());
        assert_eq!(version_and_value(&database), (Some(5), 1));
    }
}
