//! The Dispatcher's two secrets, the VAPID key and the account salt. Each is generated on first use.

use conclave_crypto::{Randomness, randomness::random_array};
use conclave_proto::conclave::push::v1::GetKeyResponse;
use conclave_sql::{Sql, SqlError};
use hmac::Mac as _;
use p256::ecdsa::SigningKey;

use super::{Dispatcher, SALT_TABLE};
use crate::{web_push, webhook::hmac};

/// The maximum number of cached VAPID tokens.
const TOKENS_MAX: usize = 64;

impl Dispatcher {
    /// Handles GetKey by returning the VAPID public key.
    ///
    /// # Errors
    /// The database failed.
    pub fn get_vapid_public_key(
        &self,
        sql: &impl Sql,
        randomness: &mut dyn Randomness,
    ) -> Result<GetKeyResponse, SqlError> {
        let public_key = web_push::public_key(&load_or_generate_vapid_key(sql, randomness)?).into();
        Ok(GetKeyResponse { public_key })
    }

    /// Returns the VAPID token for `claims`. Tokens are cached, because signing one takes as long as
    /// encrypting the push.
    pub(super) fn vapid_token(
        &self,
        sql: &impl Sql,
        claims: String,
        randomness: &mut dyn Randomness,
    ) -> Result<String, SqlError> {
        let mut tokens = self.vapid_tokens.borrow_mut();
        if let Some(token) = tokens.get(&claims) {
            return Ok(token.clone());
        }
        if tokens.len() >= TOKENS_MAX {
            tokens.clear();
        }
        let token = web_push::vapid_authorization(&load_or_generate_vapid_key(sql, randomness)?, &claims);
        tokens.insert(claims, token.clone());
        Ok(token)
    }
}

/// Loads the VAPID signing key, generating it on first use. The key never changes, because browsers bind
/// their subscriptions to it.
fn load_or_generate_vapid_key(
    sql: &impl Sql,
    randomness: &mut dyn Randomness,
) -> Result<SigningKey, SqlError> {
    let bytes = load_or_generate(sql, "vapid_key", || {
        web_push::new_key(randomness).to_bytes().into()
    })?;
    SigningKey::from_slice(&bytes).map_err(|_| SqlError::Shape {
        column: 0,
        expected: "a P-256 key",
        found: "other bytes",
    })
}

/// Returns the id under which a caller's account is stored: a salted hash of `account`.
pub(super) fn hashed_account_id(
    sql: &impl Sql,
    account: &str,
    randomness: &mut dyn Randomness,
) -> Result<String, SqlError> {
    let salt = load_or_generate(sql, SALT_TABLE, || random_array(randomness))?;
    Ok(hex::encode(
        &hmac(&salt, account.as_bytes()).finalize().into_bytes()[..12],
    ))
}

fn load_or_generate(
    sql: &impl Sql,
    table: &str,
    generate: impl FnOnce() -> [u8; 32],
) -> Result<[u8; 32], SqlError> {
    if let Some(row) = sql.query(&format!("SELECT value FROM {table}"), &[])?.first() {
        return row.array(0);
    }
    let value = generate();
    sql.execute(&format!("INSERT INTO {table} VALUES (1, ?)"), &[value[..].into()])?;
    Ok(value)
}
