//! The simulated deployment, wrapped so that `client` and `identities` can add their calls as methods.

use std::ops::Deref;

use conclave_sim::backend::scripted::Deployment;
pub(crate) use conclave_sim::backend::scripted::{CallFate, Fate, Worker};
use conclave_topiclog::Configuration;

pub(crate) fn with_shards(shard_count: u32) -> Configuration {
    Configuration {
        shard_count,
        ..Configuration::default()
    }
}

pub(crate) struct World(Deployment);

impl World {
    pub(crate) fn new(shard_count: u32) -> Self {
        Self::with(with_shards(shard_count))
    }

    pub(crate) fn with(configuration: Configuration) -> Self {
        Self::seeded(configuration, 1)
    }

    pub(crate) fn seeded(configuration: Configuration, seed: u64) -> Self {
        Self(Deployment::new(configuration, seed))
    }
}

impl Deref for World {
    type Target = Deployment;

    fn deref(&self) -> &Deployment {
        &self.0
    }
}
