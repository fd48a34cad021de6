//! Rotates the key that signs agent cards. The new key is published immediately, and starts signing after a
//! notice period.

use crate::{NANOSECONDS_PER_SECOND, Registry, RegistryConfiguration, RegistryOpenError, to_seconds};
use conclave_crypto::{
    AgentKey, PublicKey, Randomness, RegistryKeys, TrustedKeys,
    randomness::random_array,
    registry_keys::{EncodedKeyRotation, sign_rotation},
};
use conclave_grpc_web::Status;
use conclave_sql::{Sql, Value};

/// The result of rotating the Registry's signing key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RotationResult {
    /// The new key.
    pub key: PublicKey,
    /// When the new key starts signing agent cards, in nanoseconds since the Unix epoch.
    pub signs_from_ns: u64,
}

/// All public keys of a Registry, and the private keys that it still needs.
#[derive(Debug)]
pub(crate) struct RegistrySigningKeys {
    pub(crate) keys: RegistryKeys,
    newest: AgentKey,
    /// The previous signing key, and the time at which it stops signing, in seconds since the Unix epoch.
    retiring: Option<(AgentKey, u64)>,
}

impl RegistrySigningKeys {
    /// Loads the chain of key rotations, and finds the private keys among the stored and configured seeds.
    /// `first_thumbprint` is the thumbprint URI of the key that the database was created with.
    pub(crate) fn load(
        sql: &impl Sql,
        first_thumbprint: &str,
        configuration: &RegistryConfiguration,
    ) -> Result<Self, RegistryOpenError> {
        let configured = [configuration.signing_seed, configuration.next_seed];
        let mut available: Vec<_> = configured
            .into_iter()
            .flatten()
            .map(AgentKey::from_seed)
            .collect();
        let stored = "SELECT seed FROM foundation WHERE seed NOT NULL UNION ALL SELECT seed FROM rotation WHERE seed NOT NULL";
        for row in sql.query(stored, &[])? {
            available.push(AgentKey::from_seed(row.array(0)?));
        }
        let mut rotated: Option<RegistryKeys> = None;
        let mut signs_from = 0;
        for row in sql.query(
            "SELECT substr(signed, 1, 32), signed, signs_from_seconds FROM rotation ORDER BY id",
            &[],
        )? {
            let old = PublicKey::from_bytes(row.array(0)?).map_err(|_| RegistryOpenError::BrokenRotation)?;
            let keys = rotated.get_or_insert_with(|| old.into());
            keys.apply_rotations(&row.blob(1)?)
                .map_err(|_| RegistryOpenError::BrokenRotation)?;
            signs_from = row.unsigned(2)?;
        }
        let mut thumbprints = vec![first_thumbprint.to_owned()];
        thumbprints.extend(
            rotated
                .iter()
                .flat_map(|keys| &keys.keys()[1..])
                .map(PublicKey::thumbprint_uri),
        );
        let stored = thumbprints[thumbprints.len() - 1].clone();
        if let Some(seed) = configuration.signing_seed {
            let configured = AgentKey::from_seed(seed).public_key().thumbprint_uri();
            if !thumbprints.contains(&configured) {
                return Err(RegistryOpenError::SignerMismatch { stored, configured });
            }
        }
        let find = |wanted: &String| {
            available
                .iter()
                .find(|key| key.public_key().thumbprint_uri() == *wanted)
                .cloned()
        };
        let newest = find(&stored).ok_or(RegistryOpenError::SeedMissing { stored })?;
        Ok(Self {
            keys: rotated.unwrap_or_else(|| newest.public_key().into()),
            newest,
            retiring: thumbprints
                .iter()
                .nth_back(1)
                .and_then(find)
                .map(|key| (key, signs_from)),
        })
    }

    /// Returns the newest key, even if it does not sign yet.
    pub(crate) const fn newest(&self) -> &AgentKey {
        &self.newest
    }

    /// Returns the key that currently signs new agent cards.
    pub(crate) fn signing_key(&self) -> &AgentKey {
        self.retiring.as_ref().map_or(&self.newest, |(key, _)| key)
    }
}

impl<S: Sql> Registry<S> {
    /// Rotates the signing key by signing a new key with the current one. The new key starts signing agent
    /// cards after `notice_seconds`.
    ///
    /// The new key is derived from the configured next seed. If no seed is configured at all, the Registry
    /// generates one and stores it.
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` during the notice period of an earlier rotation, if the next seed is required
    /// but missing or already used, or after `ROTATIONS_MAX` rotations. `INTERNAL` if storage fails.
    pub fn rotate_key(
        &self,
        notice_seconds: u32,
        now_ns: u64,
        randomness: &mut dyn Randomness,
    ) -> Result<RotationResult, Status> {
        self.retire_old_key(now_ns)?;
        let mut signers = self.signers.borrow_mut();
        if let Some((_, until)) = signers.retiring {
            let left = until - to_seconds(now_ns);
            return Err(Status::failed_precondition(format!(
                "the previous rotation is still pending; it takes effect in {left} seconds"
            )));
        }
        let needs_seed = || {
            Status::failed_precondition("set CONCLAVE_REGISTRY_NEXT_SEED to a new seed, then rotate again")
        };
        let (seed, stored_seed) = match (self.configuration.next_seed, self.configuration.signing_seed) {
            (Some(seed), _) => (seed, Value::Null),
            (None, Some(_)) => return Err(needs_seed()),
            (None, None) => {
                let seed = random_array::<32>(randomness);
                (seed, seed.as_slice().into())
            }
        };
        let newest = AgentKey::from_seed(seed);
        let key = newest.public_key();
        let rotation: EncodedKeyRotation = sign_rotation(&signers.newest, &key);
        let mut keys = signers.keys.clone();
        if !keys
            .apply_rotations(&rotation)
            .map_err(|error| Status::failed_precondition(error.to_string()))?
        {
            return Err(needs_seed());
        }
        let signs_from = to_seconds(now_ns) + u64::from(notice_seconds);
        self.in_transaction(|| {
            Ok(self.sql.execute(
                "INSERT INTO rotation (signed, signs_from_seconds, seed) VALUES (?, ?, ?)",
                &[
                    rotation.as_slice().into(),
                    Value::integer(signs_from)?,
                    stored_seed,
                ],
            )?)
        })?;
        let retiring = Some((signers.newest.clone(), signs_from));
        *signers = RegistrySigningKeys {
            keys,
            newest,
            retiring,
        };
        Ok(RotationResult {
            key,
            signs_from_ns: signs_from.saturating_mul(NANOSECONDS_PER_SECOND),
        })
    }

    /// Deletes the previous private key once the rotation's notice period has ended.
    pub(crate) fn retire_old_key(&self, now_ns: u64) -> Result<(), Status> {
        let mut signers = self.signers.borrow_mut();
        if matches!(signers.retiring, Some((_, until)) if until <= to_seconds(now_ns)) {
            self.in_transaction(|| {
                self.sql.execute("UPDATE foundation SET seed = NULL WHERE seed NOT NULL", &[])?;
                let older = "UPDATE rotation SET seed = NULL WHERE seed NOT NULL AND id < (SELECT max(id) FROM rotation)";
                Ok(self.sql.execute(older, &[])?)
            })?;
            signers.retiring = None;
        }
        Ok(())
    }
}
