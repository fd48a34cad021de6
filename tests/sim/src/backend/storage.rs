//! Simulates an object's SQLite storage, where a crash loses the writes that are not yet durable.
//!
//! The [`Disk`] is a database with a savepoint at the durable state. Each run of the object writes through a
//! [`StorageView`], which records the statements executed since the savepoint. A crash rolls back to the
//! savepoint. A run that has been replaced continues on a copy of the database, and can no longer make writes
//! durable.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use conclave_sql::{Row, Sql, SqlError, Value, native::Database};

#[derive(Clone, Debug)]
enum Change {
    Statement { text: Rc<str>, parameters: Vec<Value> },
    Alarm(Option<u64>),
}

/// The part of an object's state that survives a crash.
#[derive(Debug)]
pub(super) struct Disk {
    /// The database, which is durable up to the savepoint. The owning run's pending writes come after the
    /// savepoint.
    database: Rc<Database>,
    alarm_ms: Cell<Option<u64>>,
    /// The id of the only run that may write to the disk.
    owner: Cell<u64>,
    /// The number of times that writes were made durable.
    pub(super) syncs: Cell<u64>,
    /// The number of SQL statements that the object has run.
    pub(super) statements: Cell<usize>,
    /// The total size of the blobs that the object's queries have returned.
    pub(super) loaded_bytes: Cell<usize>,
}

impl Default for Disk {
    fn default() -> Self {
        let database = Database::in_memory().expect("a database in memory");
        execute_sql(&database, SAVE);
        Self {
            database: Rc::new(database),
            alarm_ms: Cell::default(),
            owner: Cell::default(),
            syncs: Cell::default(),
            statements: Cell::default(),
            loaded_bytes: Cell::default(),
        }
    }
}

const SAVE: &str = "SAVEPOINT durable";
const ROLL_BACK: &str = "ROLLBACK TO durable";
const RELEASE: &str = "RELEASE durable";

fn execute_sql(database: &Database, statement: &str) {
    database.execute(statement, &[]).expect("a transaction command");
}

impl Disk {
    /// Returns the time at which the durable alarm is due, in milliseconds on the object's clock.
    pub(super) fn alarm_ms(&self) -> Option<u64> {
        self.alarm_ms.get()
    }

    /// Clears the durable alarm. Called just before the alarm handler runs.
    pub(super) fn clear_alarm(&self) {
        self.alarm_ms.set(None);
    }

    pub(super) fn rows_written(&self) -> u64 {
        self.database.rows_written()
    }

    pub(super) fn instructions(&self) -> u64 {
        self.database.instruction_count()
    }

    /// Runs a query without affecting the object's current run.
    pub(super) fn read(&self, statement: &str) -> Vec<Row> {
        self.database.query(statement, &[]).expect("the query runs")
    }

    pub(super) fn has_table(&self, name: &str) -> bool {
        !self
            .read(&format!("SELECT 1 FROM sqlite_master WHERE name = '{name}'"))
            .is_empty()
    }

    /// Starts a new run of the object and locks out the previous run, which must have ended or been detached.
    pub(super) fn start_run(self: &Rc<Self>, steps: Rc<dyn Fn() -> u64>) -> StorageView {
        self.owner.set(self.owner.get() + 1);
        execute_sql(&self.database, ROLL_BACK);
        StorageView {
            disk: Rc::clone(self),
            run: self.owner.get(),
            database: RefCell::new(Rc::clone(&self.database)),
            pending: RefCell::default(),
            written: Cell::new(0),
            alarm_ms: Cell::new(self.alarm_ms.get()),
            steps,
        }
    }

    /// Makes the owning run's pending writes durable.
    fn make_durable(&self) {
        self.syncs.set(self.syncs.get() + 1);
        execute_sql(&self.database, RELEASE);
        execute_sql(&self.database, SAVE);
    }

    fn persist_alarm(&self, change: &Change) {
        if let Change::Alarm(at_ms) = change {
            self.alarm_ms.set(*at_ms);
        }
    }
}

/// Replays recorded statements. `database` must be in the state in which they originally ran.
fn replay<'a>(database: &Database, changes: impl Iterator<Item = &'a Change>) {
    for change in changes {
        if let Change::Statement { text, parameters } = change {
            database
                .execute(text, parameters)
                .expect("what ran once runs again");
        }
    }
}

/// The storage as seen by one run of an object, including that run's pending writes.
pub(super) struct StorageView {
    disk: Rc<Disk>,
    run: u64,
    database: RefCell<Rc<Database>>,
    /// The changes that are not yet durable, each with the executor turn that made it.
    pending: RefCell<Vec<(u64, Change)>>,
    written: Cell<u64>,
    alarm_ms: Cell<Option<u64>>,
    steps: Rc<dyn Fn() -> u64>,
}

impl StorageView {
    /// Returns the number of changes that this run has made.
    pub(super) fn written_count(&self) -> u64 {
        self.written.get()
    }

    /// Returns the number of this run's changes that are durable.
    pub(super) fn durable_count(&self) -> u64 {
        self.written.get() - self.pending.borrow().len() as u64
    }

    /// Makes all pending writes durable. Returns `false` if a later run owns the disk, in which case the
    /// writes are lost.
    pub(super) fn flush(&self) -> bool {
        if self.disk.owner.get() != self.run {
            return false;
        }
        for (_, change) in self.pending.take() {
            self.disk.persist_alarm(&change);
        }
        self.disk.make_durable();
        true
    }

    /// Simulates a crash during a flush: the writes of a random number of executor turns become durable
    /// without being confirmed. If `torn` is set, a turn's writes may be only partly persisted.
    pub(super) fn flush_some(&self, draw: impl Fn(usize) -> usize, torn: bool) {
        if self.disk.owner.get() != self.run {
            return;
        }
        let mut pending = self.pending.take();
        if torn {
            pending.truncate(draw(pending.len() + 1));
        } else {
            let mut turns: Vec<u64> = pending.iter().map(|(turn, _)| *turn).collect();
            turns.dedup();
            let kept = draw(turns.len() + 1);
            let lost = turns.get(kept).copied().unwrap_or(u64::MAX);
            pending.retain(|(turn, _)| *turn < lost);
        }
        let kept = || pending.iter().map(|(_, change)| change);
        execute_sql(&self.disk.database, ROLL_BACK);
        replay(&self.disk.database, kept());
        self.disk.make_durable();
        kept().for_each(|change| self.disk.persist_alarm(change));
    }

    /// Moves this run to a copy of the database, so that it can continue concurrently with its successor.
    pub(super) fn detach(&self) {
        let shared = &self.disk.database;
        execute_sql(shared, ROLL_BACK);
        execute_sql(shared, RELEASE);
        let copy = shared.copy().expect("a copy of a database in memory");
        execute_sql(shared, SAVE);
        let pending = self.pending.borrow();
        replay(&copy, pending.iter().map(|(_, change)| change));
        self.database.replace(Rc::new(copy));
    }

    /// Sets the alarm, unless an earlier one is already set. The change becomes durable like any other write.
    pub(super) fn set_alarm(&self, at_ms: u64) {
        if self.alarm_ms.get().is_some_and(|set| set <= at_ms) {
            return;
        }
        self.alarm_ms.set(Some(at_ms));
        self.push(Change::Alarm(Some(at_ms)));
    }

    /// Clears this run's view of the alarm. Called just before the alarm handler runs.
    pub(super) fn on_alarm_fired(&self) {
        self.alarm_ms.set(None);
    }

    fn push(&self, change: Change) {
        self.pending.borrow_mut().push(((self.steps)(), change));
        self.written.set(self.written.get() + 1);
    }
}

impl Sql for StorageView {
    fn query(&self, statement: &str, parameters: &[Value]) -> Result<Vec<Row>, SqlError> {
        assert!(
            parameters.len() <= 100,
            "a Durable Object binds at most 100 parameters"
        );
        assert!(
            statement.len() <= 100_000,
            "a Durable Object takes at most 100 KB of SQL"
        );
        self.disk.statements.set(self.disk.statements.get() + 1);
        let rows = self.database.borrow().query(statement, parameters)?;
        for value in rows.iter().cloned().flat_map(Row::into_values) {
            if let Value::Blob(blob) = value {
                self.disk.loaded_bytes.update(|bytes| bytes + blob.len());
            }
        }
        if !statement.starts_with("SELECT") && !statement.starts_with("EXPLAIN") {
            self.push(Change::Statement {
                text: statement.into(),
                parameters: parameters.to_vec(),
            });
        }
        Ok(rows)
    }

    fn transaction<T, E: From<SqlError>>(&self, body: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        let before = self.pending.borrow().len();
        let written = self.written.get();
        let database = Rc::clone(&self.database.borrow());
        let outcome = database.transaction(body);
        if outcome.is_err() {
            self.pending.borrow_mut().truncate(before);
            self.written.set(written);
        }
        outcome
    }

    fn rows_written(&self) -> u64 {
        self.database.borrow().rows_written()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a disk with one durable row, and a run that has written two more rows in separate turns
    /// without flushing them.
    fn started_run() -> (Rc<Disk>, StorageView) {
        let disk = Rc::new(Disk::default());
        let turn = Rc::new(Cell::new(0));
        let steps = Rc::clone(&turn);
        let view = disk.start_run(Rc::new(move || steps.replace(steps.get() + 1)));
        view.execute("CREATE TABLE row (value INTEGER)", &[])
            .expect("a table");
        write(&view, 1);
        assert!(view.flush());
        write(&view, 2);
        write(&view, 3);
        (disk, view)
    }

    fn start_run(disk: &Rc<Disk>) -> StorageView {
        disk.start_run(Rc::new(|| 0))
    }

    fn write(view: &StorageView, value: u32) {
        view.execute("INSERT INTO row VALUES (?)", &[value.into()])
            .expect("a row");
    }

    fn rows(view: &StorageView) -> Vec<i64> {
        let rows = view.query("SELECT value FROM row ORDER BY value", &[]);
        let rows = rows.expect("rows");
        rows.iter().map(|row| row.integer(0).expect("a number")).collect()
    }

    #[test]
    fn crash_discards_pending_writes_and_keeps_durable_ones() {
        let (disk, view) = started_run();
        assert_eq!(rows(&view), [1, 2, 3]);
        assert_eq!(rows(&start_run(&disk)), [1]);
    }

    #[test]
    fn crash_during_a_flush_persists_a_prefix_of_the_pending_writes() {
        for kept in 0..=2 {
            let (disk, view) = started_run();
            view.flush_some(|_| kept, false);
            let expected: Vec<i64> = (1..=3).take(kept + 1).collect();
            assert_eq!(rows(&start_run(&disk)), expected);
        }
    }

    #[test]
    fn a_superseded_process_reads_its_own_writes_but_cannot_persist_them() {
        let (disk, view) = started_run();
        view.detach();
        let successor = start_run(&disk);
        write(&view, 4);
        write(&successor, 5);
        assert_eq!(rows(&view), [1, 2, 3, 4]);
        assert_eq!(rows(&successor), [1, 5]);
        assert!(!view.flush() && successor.flush());
        assert_eq!(rows(&start_run(&disk)), [1, 5]);
    }

    #[test]
    fn failed_transaction_is_rolled_back_and_keeps_earlier_writes() {
        let (disk, view) = started_run();
        let failed: Result<(), SqlError> = view.transaction(|| {
            write(&view, 4);
            view.execute("nonsense", &[])
        });
        assert!(failed.is_err());
        assert!(view.flush());
        assert_eq!(rows(&start_run(&disk)), [1, 2, 3]);
    }
}
