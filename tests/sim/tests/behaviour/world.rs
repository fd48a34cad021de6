//! The simulated deployment, wrapped so that `client` and `identities` can add their calls as methods.

use std::ops::Deref;

use conclave_sim::backend::scripted_deployment::Deployment;
pub(crate) use conclave_sim::backend::scripted_deployment::{CallFate, MessageFate, Worker};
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
        Self::with_configuration(with_shards(shard_count))
    }

    pub(crate) fn with_configuration(configuration: Configuration) -> Self {
        Self::with_seed(configuration, 1)
    }

    pub(crate) fn with_seed(configuration: Configuration, seed: u64) -> Self {
        Self(Deployment::new(configuration, seed))
    }
}

impl Deref for World {
    type Target = Deployment;

    fn deref(&self) -> &Deployment {
        &self.0
    }
}
