//! Derives each user's *sealing key*, with which their devices encrypt their stores at sign-out.
//!
//! A sealed store opens with no other key, so nothing in the derivation may ever change. All keys come from
//! one *sealing secret*, which the Registry derives from its newest signing key when it first opens, and then
//! stores, because a rotation deletes that key. Deriving the secret instead of generating it lets a backup
//! that predates the secret arrive at the same one.

use conclave_crypto::UserId;
use conclave_grpc_web::Status;
use conclave_proto::conclave::registry::v1::GetSealingKeyResponse;
use conclave_sql::{Sql, SqlError};
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use crate::{Registry, failure::Failure, key_rotation::RegistrySigningKeys};

const SECRET_DOMAIN: &[u8] = b"conclave/registry/v1/sealing-secret\0";
const KEY_DOMAIN: &[u8] = b"conclave/registry/v1/sealing-key\0";

/// The migration that adds the table for the sealing secret, which has a single row. `signer` (the thumbprint
/// URI of the Registry's first key) and `rotation_count` identify the key that the secret was derived from.
pub(crate) const ADD_TABLE: &[&str] = &["CREATE TABLE sealing_secret (
        id INTEGER PRIMARY KEY CHECK (id = 1),
        secret BLOB NOT NULL,
        signer TEXT NOT NULL,
        rotation_count INTEGER NOT NULL
    )"];

/// Derives and stores the sealing secret, unless the Registry already has one. Must be called in a
/// transaction.
pub(crate) fn ensure_secret(sql: &impl Sql, signers: &RegistrySigningKeys) -> Result<(), SqlError> {
    let signer = signers.keys.first().thumbprint_uri();
    adopt_replaced_secret(sql, &signer)?;
    if !sql.query("SELECT 1 FROM sealing_secret", &[])?.is_empty() {
        return Ok(());
    }
    let secret = hmac(&*signers.newest().x25519_secret(), SECRET_DOMAIN, &[]);
    sql.execute(
        "INSERT INTO sealing_secret SELECT 1, ?, ?, count(*) FROM rotation",
        &[secret.as_slice().into(), signer.as_str().into()],
    )
}

/// Takes over the secret of the Registry that a restore has replaced, which the restore leaves in the table
/// `replaced_sealing_secret`, if the backup has none.
///
/// The secret is dropped if the backup has another first key, or a key that is newer than the secret. The
/// replaced Registry was then only a stand-in, and the backup's users have sealed with another secret.
fn adopt_replaced_secret(sql: &impl Sql, signer: &str) -> Result<(), SqlError> {
    let exists = "SELECT 1 FROM sqlite_master WHERE name = 'replaced_sealing_secret'";
    if sql.query(exists, &[])?.is_empty() {
        return Ok(());
    }
    sql.execute(
        "INSERT OR IGNORE INTO sealing_secret SELECT * FROM replaced_sealing_secret \
         WHERE signer = ? AND rotation_count >= (SELECT count(*) FROM rotation)",
        &[signer.into()],
    )?;
    sql.execute("DROP TABLE replaced_sealing_secret", &[])
}

impl<S: Sql> Registry<S> {
    /// Returns the sealing key of `user`, whether or not the user has a device, is suspended or was erased.
    pub(crate) fn sealing_key(&self, user: &UserId) -> Result<GetSealingKeyResponse, Failure> {
        let rows = self.sql.query("SELECT secret FROM sealing_secret", &[])?;
        let row = rows
            .first()
            .ok_or_else(|| Failure(Status::internal("the Registry's sealing secret is missing")))?;
        let secret: [u8; 32] = row.array(0)?;
        let key = hmac(&secret, KEY_DOMAIN, user.as_str().as_bytes());
        Ok(GetSealingKeyResponse {
            key: key.to_vec().into(),
            principal_id: user.principal_id().to_string(),
        })
    }
}

fn hmac(key: &[u8], domain: &[u8], data: &[u8]) -> [u8; 32] {
    let hmac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes a key of any length");
    let hmac = hmac.chain_update(domain).chain_update(data);
    hmac.finalize().into_bytes().into()
}
