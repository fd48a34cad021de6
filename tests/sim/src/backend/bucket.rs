//! Simulates the deployment's storage bucket. Like a call to an object, a request to the bucket can be lost,
//! delayed or duplicated.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    pin::pin,
    rc::Rc,
};

use bytes::Bytes;
use conclave_topiclog::platform::{BlobBucket, CallError, ObjectName};
use futures_channel::oneshot;
use futures_util::future::{Either, select};

use super::{faults::Fault, world::World};

const DEADLINE_MS: u32 = 10_000;

/// The files of one folder, by name.
pub type Files = BTreeMap<String, Bytes>;

/// The bucket's contents, which tests may read and modify.
#[derive(Debug, Default)]
pub struct SimulatedBucket {
    /// Whether the bucket is bound to the deployment, so that objects can access it.
    pub is_bound: Cell<bool>,
    /// Each object's folder.
    pub folders: RefCell<BTreeMap<ObjectName, Files>>,
    /// The number of requests sent to the bucket.
    pub requests: Cell<usize>,
    /// The number of requests that read a file.
    pub reads: Cell<usize>,
}

/// One object's view of the bucket.
pub(super) struct Folder {
    pub(super) world: Rc<World>,
    pub(super) owner: ObjectName,
}

impl Folder {
    async fn request<T: 'static>(&self, run: impl Fn(&mut Files) -> T + 'static) -> Result<T, CallError> {
        let (sender, response) = oneshot::channel();
        let world = Rc::clone(&self.world);
        let owner = self.owner;
        world.bucket.requests.update(|count| count + 1);
        // Run the request in a separate task, so that it continues even if its sender crashes.
        self.world.executor.spawn(async move {
            let run = || run(world.bucket.folders.borrow_mut().entry(owner).or_default());
            world.wait_for_network().await;
            if world.should_inject(Fault::Lose) {
                return;
            }
            let output = run();
            world.wait_for_network().await;
            if !world.should_inject(Fault::Lose) {
                let _ = sender.send(output);
            }
            if world.should_inject(Fault::Repeat) {
                world.wait_for_network().await;
                run();
            }
        });
        match select(response, pin!(self.world.sleep_ms(DEADLINE_MS.into()))).await {
            Either::Left((Ok(output), _)) => Ok(output),
            _ => Err(CallError::DeadlineExceeded {
                deadline_ms: DEADLINE_MS,
            }),
        }
    }
}

impl BlobBucket for Folder {
    async fn put(&self, name: &str, data: Bytes) -> Result<(), CallError> {
        let name = name.to_owned();
        self.request(move |files| drop(files.insert(name.clone(), data.clone())))
            .await
    }

    async fn get(&self, name: &str, start: u64, length: u64) -> Result<Option<Bytes>, CallError> {
        self.world.bucket.reads.update(|count| count + 1);
        let name = name.to_owned();
        self.request(move |files| Some(files.get(&name)?.slice(start as usize..(start + length) as usize)))
            .await
    }

    async fn delete(&self, name: &str) -> Result<(), CallError> {
        let name = name.to_owned();
        self.request(move |files| drop(files.remove(&name))).await
    }

    async fn list(&self, after: &str, limit: u32) -> Result<Vec<String>, CallError> {
        let after = after.to_owned();
        self.request(move |files| {
            files
                .keys()
                .filter(|name| **name > after)
                .take(limit as usize)
                .cloned()
                .collect()
        })
        .await
    }
}
