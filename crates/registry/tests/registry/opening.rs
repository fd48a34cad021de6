//! Tests that a Registry's storage is bound to one signer and one wire version.

use crate::support::*;
use conclave_crypto::{WIRE_VERSION, WireVersions, randomness::SeededRandomness};
use conclave_registry::{Registry, RegistryConfiguration, RegistryOpenError};
use conclave_sql::{MigrationError, Sql, native::Database};

/// A database file that outlives the Registry using it, so that tests can reopen it.
pub(crate) struct File(std::path::PathBuf);

impl File {
    pub(crate) fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("conclave-registry-{}-{name}", std::process::id()));
        let file = Self(path);
        file.remove();
        file
    }

    fn remove(&self) {
        for suffix in ["", "-journal", "-wal", "-shm"] {
            let mut path = self.0.clone().into_os_string();
            path.push(suffix);
            drop(std::fs::remove_file(path));
        }
    }

    pub(crate) fn database(&self) -> Database {
        Database::open(&self.0).unwrap()
    }

    pub(crate) fn open_with(&self, configuration: RegistryConfiguration) -> TestRegistry {
        Registry::open(self.database(), configuration, &mut SeededRandomness::new(1)).unwrap()
    }

    pub(crate) fn open(
        &self,
        seed: Option<[u8; 32]>,
        randomness: u64,
    ) -> Result<TestRegistry, RegistryOpenError> {
        let configuration = RegistryConfiguration {
            signing_seed: seed,
            ..RegistryConfiguration::default()
        };
        let database = Database::open(&self.0).unwrap();
        Registry::open(database, configuration, &mut SeededRandomness::new(randomness))
    }
}

impl Drop for File {
    fn drop(&mut self) {
        self.remove();
    }
}

#[test]
fn a_registry_without_a_configured_seed_generates_and_persists_one() {
    let file = File::new("minted");
    let first = file.open(None, 1).unwrap();
    let card = registered_card(&first, 1, "alice-agent");
    let signer = first.signer();
    drop(first);
    let second = file.open(None, 2).unwrap();
    assert_eq!(second.signer(), signer);
    assert!(
        card.encoded()
            .verify(&second.signer(), &WireVersions::for_stored_history())
            .is_ok()
    );
    // After reopening, a retry returns the same card.
    assert_eq!(
        register(&second, &registration_request(1, 1, "alice-agent"), 1),
        RegistrationOutcome::Card(Box::new(card))
    );
    assert_ne!(File::new("minted-other").open(None, 3).unwrap().signer(), signer);
}

#[test]
fn open_rejects_storage_created_with_a_different_signing_key() {
    let file = File::new("signer");
    let founder = file.open(Some([1; 32]), 1).unwrap().signer();
    assert_eq!(
        file.open(Some([2; 32]), 1).unwrap_err(),
        RegistryOpenError::SignerMismatch {
            stored: founder.thumbprint_uri(),
            configured: key(2).public_key().thumbprint_uri(),
        }
    );
    assert_eq!(
        file.open(None, 1).unwrap_err(),
        RegistryOpenError::SeedMissing {
            stored: founder.thumbprint_uri()
        }
    );
    assert_eq!(file.open(Some([1; 32]), 1).unwrap().signer(), founder);
}

#[test]
fn the_errors_for_a_wrong_or_missing_seed_explain_the_fix() {
    let file = File::new("remedy");
    drop(file.open(Some([1; 32]), 1).unwrap());
    let summary = |seed| file.open(seed, 1).unwrap_err().summary();
    assert!(summary(Some([2; 32])).contains("put the earlier seed back"));
    assert!(summary(None).contains("set CONCLAVE_REGISTRY_SEED"));
}

#[test]
fn open_with_a_pinned_key_rejects_empty_storage_and_storage_with_another_key() {
    let file = File::new("pinned");
    let uri_of = |number| key(number).public_key().thumbprint_uri();
    let open = |pinned| {
        let configuration = RegistryConfiguration {
            signing_seed: Some([1; 32]),
            pinned_key: Some(uri_of(pinned)),
            ..RegistryConfiguration::default()
        };
        Registry::open(file.database(), configuration, &mut SeededRandomness::new(1))
    };
    // The first failure must not leave anything behind that a second attempt could open.
    assert_eq!(open(1).unwrap_err(), RegistryOpenError::Lost);
    assert_eq!(open(1).unwrap_err(), RegistryOpenError::Lost);
    file.open(Some([1; 32]), 1).unwrap();
    assert!(open(1).unwrap().is_key_pinned());
    assert_eq!(
        open(2).unwrap_err(),
        RegistryOpenError::PinMismatch {
            stored: uri_of(1),
            pinned: uri_of(2),
        }
    );
}

#[test]
fn a_configured_seed_cannot_replace_a_generated_signing_key() {
    let file = File::new("minted-then-configured");
    let minted = file.open(None, 1).unwrap().signer();
    assert!(matches!(
        file.open(Some([2; 32]), 1),
        Err(RegistryOpenError::SignerMismatch { .. })
    ));
    assert_eq!(file.open(None, 1).unwrap().signer(), minted);
}

#[test]
fn open_rejects_storage_with_a_different_wire_version() {
    let file = File::new("version");
    drop(file.open(Some([1; 32]), 1).unwrap());
    let coming = "2027.101.0".parse().unwrap();
    let configuration = RegistryConfiguration {
        signing_seed: Some([1; 32]),
        ..RegistryConfiguration::default()
    };
    let database = Database::open(&file.0).unwrap();
    let rejected =
        Registry::open_with_wire_version(database, configuration, coming, &mut SeededRandomness::new(1))
            .unwrap_err();
    assert_eq!(
        rejected,
        RegistryOpenError::WireVersionMismatch {
            stored: WIRE_VERSION.to_string(),
            configured: coming
        }
    );
    assert!(file.open(Some([1; 32]), 1).is_ok());
}

#[test]
fn open_rejects_storage_with_a_newer_schema() {
    let file = File::new("schema");
    drop(file.open(Some([1; 32]), 1).unwrap());
    let later = "INSERT INTO migration VALUES (99)";
    file.database().execute(later, &[]).unwrap();
    assert!(matches!(
        file.open(Some([1; 32]), 1),
        Err(RegistryOpenError::Migration(MigrationError::LaterSchema {
            found: 99,
            ..
        }))
    ));
}

#[test]
fn open_rejects_storage_with_a_schema_older_than_the_baseline_without_changing_it() {
    let file = File::new("earlier");
    drop(file.open(None, 1).unwrap());
    let to_baseline = "DELETE FROM migration WHERE version > 3";
    file.database().execute(to_baseline, &[]).unwrap();
    file.database()
        .execute("UPDATE migration SET version = 2", &[])
        .unwrap();
    let bytes = std::fs::read(&file.0).unwrap();
    let rejection = MigrationError::EarlierSchema {
        found: 2,
        baseline: 3,
    };
    assert_eq!(file.open(None, 1).err(), Some(rejection.into()));
    assert!(std::fs::read(&file.0).unwrap() == bytes);
}

#[test]
fn open_rejects_tables_without_a_schema_version_without_changing_them() {
    let file = File::new("unversioned");
    drop(file.open(None, 1).unwrap());
    file.database().execute("DROP TABLE migration", &[]).unwrap();
    let contents = || {
        ["SELECT sql FROM sqlite_master", "SELECT * FROM foundation"]
            .map(|query| file.database().query(query, &[]).unwrap())
    };
    let before = contents();
    assert!(file.open(None, 1).is_err());
    assert_eq!(contents(), before);
}

#[test]
fn a_registry_issues_cards_in_its_configured_wire_version() {
    let coming = "2027.101.0".parse().unwrap();
    let registry = Registry::open_with_wire_version(
        Database::in_memory().unwrap(),
        default_configuration(),
        coming,
        &mut SeededRandomness::new(1),
    )
    .unwrap();
    let request = with_proof(&registration_request(1, 1, "alice-agent"), 1);
    let response =
        call::<conclave_proto::conclave::registry::v1::registry_service::Register>(&registry, &request)
            .unwrap();
    let Some(conclave_proto::conclave::registry::v1::register_response::Result::AgentCard(bytes)) =
        response.result
    else {
        panic!("refused")
    };
    let card = conclave_crypto::EncodedAgentCard::from_canonical_bytes(&bytes).unwrap();
    assert!(
        card.verify(&registry.signer(), &WireVersions::for_stored_history())
            .is_err()
    );
    assert!(
        card.verify(&registry.signer(), &WireVersions::from_slice(&[coming]))
            .is_ok()
    );
}
