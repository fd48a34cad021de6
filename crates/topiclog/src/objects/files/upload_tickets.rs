//! Tracks the uploads that `CreateUpload` has authorised. A *ticket* is a secret that permits
//! uploading a file with one specific digest and length (ATCH-023).
//!
//! Tickets are stored rather than signed because their use must be counted: the charge for a ticket covers
//! one `PUT`. A signature could be replayed with the wrong contents until it expired, and each replay would
//! write pieces free of charge.

use conclave_sql::{Sql, SqlError, Value};

use crate::{
    messages::files::internal_messages::UploadTicketRequest, objects::archive::catalog::integer_params,
};

/// The table of upload tickets. `payer` is empty if no one was charged. Backups omit the rows.
pub(super) const TABLE: &str = "CREATE TABLE ticket (
    secret TEXT PRIMARY KEY,
    digest BLOB NOT NULL,
    length INTEGER NOT NULL,
    payer TEXT NOT NULL,
    is_used INTEGER NOT NULL DEFAULT 0,
    expires_ms INTEGER NOT NULL
) WITHOUT ROWID";

/// The migration that adds a ticket's [uploader](crate::messages::files::uploader_id), which is NULL if it is
/// not a user.
pub(super) const ADD_UPLOADER: &str = "ALTER TABLE ticket ADD COLUMN uploader TEXT";

pub(super) const EXPIRY_INDEX: &str = "CREATE INDEX ticket_by_expiry ON ticket (expires_ms)";

/// The lifetime of an upload ticket: the `PUT` must start within this time after `CreateUpload`
/// (ATCH-028).
pub(super) const LIFETIME_SECONDS: u32 = 900;
const LIFETIME_MS: u64 = LIFETIME_SECONDS as u64 * 1_000;

/// The upload that a valid ticket authorises.
#[derive(Debug)]
pub(super) struct AuthorizedUpload {
    pub(super) length: u64,
    pub(super) payer: String,
    pub(super) uploader: Option<String>,
    /// Whether an earlier `PUT` has already used the ticket, in which case another upload is charged again.
    pub(super) is_used: bool,
}

pub(super) fn issue(
    sql: &impl Sql,
    secret: &str,
    upload: &UploadTicketRequest,
    now_ms: u64,
) -> Result<(), SqlError> {
    let values = [
        secret.into(),
        Value::Blob(upload.digest.clone()),
        Value::integer(upload.length)?,
        upload.payer.as_str().into(),
        Value::integer(now_ms + LIFETIME_MS)?,
        upload.uploader.as_deref().map_or(Value::Null, Value::from),
    ];
    let statement =
        "INSERT INTO ticket (secret, digest, length, payer, expires_ms, uploader) VALUES (?, ?, ?, ?, ?, ?)";
    sql.execute(statement, &values)
}

/// Looks up the upload that the ticket `secret` authorises. Returns `None` if the ticket is unknown, has
/// expired, or is for a different file.
pub(super) fn find(
    sql: &impl Sql,
    secret: &str,
    digest: &[u8],
    now_ms: u64,
) -> Result<Option<AuthorizedUpload>, SqlError> {
    let statement = "SELECT length, payer, is_used, coalesce(uploader, '') FROM ticket \
         WHERE secret = ? AND digest = ? AND expires_ms > ?";
    let rows = sql.query(
        statement,
        &[secret.into(), digest.into(), Value::integer(now_ms)?],
    )?;
    let Some(row) = rows.first() else { return Ok(None) };
    Ok(Some(AuthorizedUpload {
        length: row.unsigned(0)?,
        payer: row.text(1)?.to_owned(),
        is_used: row.unsigned(2)? != 0,
        uploader: Some(row.text(3)?.to_owned()).filter(|uploader| !uploader.is_empty()),
    }))
}

pub(super) fn mark_used(sql: &impl Sql, secret: &str) -> Result<(), SqlError> {
    sql.execute("UPDATE ticket SET is_used = 1 WHERE secret = ?", &[secret.into()])
}

/// Returns when [`prune`] should next be called: one full ticket lifetime after the earliest expiry, so that
/// a single alarm deletes many tickets.
pub(super) fn next_due_ms(sql: &impl Sql) -> Result<Option<u64>, SqlError> {
    let rows = sql.query("SELECT expires_ms FROM ticket ORDER BY expires_ms LIMIT 1", &[])?;
    rows.first()
        .map(|row| Ok(row.unsigned(0)? + LIFETIME_MS))
        .transpose()
}

pub(super) fn prune(sql: &impl Sql, now_ms: u64) -> Result<(), SqlError> {
    sql.execute(
        "DELETE FROM ticket WHERE expires_ms <= ?",
        &integer_params([now_ms])?,
    )
}

/// Deletes the tickets that `payer` has paid for, or that were issued to `uploader`.
pub(super) fn erase(sql: &impl Sql, payer: &str, uploader: &str) -> Result<(), SqlError> {
    let statement = "DELETE FROM ticket WHERE payer = ? OR uploader = ?";
    sql.execute(statement, &[payer.into(), uploader.into()])
}
