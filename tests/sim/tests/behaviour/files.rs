//! Tests file storage: `CreateUpload` responses, upload validation, budgets, and expiry and deletion.

use std::rc::Rc;

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_limits::{limited_category, retry_delay_ms};
use conclave_proto::xmtp::backend::v1::{
    CreateUploadRequest, CreateUploadResponse, attachment_service::CreateUpload,
};
use conclave_topiclog::{
    Backend, CallContext, Configuration, IsolateState,
    configuration::{FILE_BYTES_MAX, FileSettings},
    messages::files::{BaseUrl, BaseUrlError, Digest},
    platform::ObjectName,
    worker::rpc::UploadRequestHead,
};
use conclave_url::UrlError;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{
    archive::{DAY_MS, world_with},
    budgets::api_key_context,
    client::call,
    world::{Worker, World},
};

pub(crate) const MIB: usize = 1 << 20;
const FILES: ObjectName = ObjectName::Files;

pub(crate) fn world_with_files(has_bucket: bool, change: impl FnOnce(&mut FileSettings)) -> World {
    world_with(has_bucket, |configuration| {
        configuration.files.is_enabled = true;
        configuration.files.base_url = "https://talk.example/files".parse().ok();
        change(&mut configuration.files);
    })
}

/// A test file in which every stored piece has different contents.
#[derive(Clone)]
pub(crate) struct File {
    pub(crate) bytes: Bytes,
    pub(crate) digest: Digest,
}

impl File {
    pub(crate) fn new(seed: u8, length: usize) -> Self {
        // The pattern's length is prime, so that each piece starts at a different offset within it.
        let period = Vec::from_iter((0..251).map(|byte: u8| byte ^ seed));
        let bytes = Bytes::from(period.repeat(length / 251 + 1)).slice(..length);
        let digest = Digest(Sha256::digest(&bytes).into());
        Self { bytes, digest }
    }

    pub(crate) fn head(&self, ticket: &str) -> UploadRequestHead {
        UploadRequestHead {
            digest: self.digest,
            ticket: ticket.to_owned(),
            length: None,
        }
    }
}

/// Uploads `body`. If `hangs` is true, the client then stalls instead of ending the request.
pub(crate) async fn send(
    backend: Rc<Backend<Worker>>,
    head: UploadRequestHead,
    mut body: Bytes,
    hangs: bool,
    context: CallContext,
) -> Result<(), Status> {
    let read = async |bytes: usize| {
        if hangs && bytes > body.len() {
            std::future::pending::<()>().await;
        }
        Ok(body.split_to(bytes.min(body.len())))
    };
    backend.put_file(head, read, &context).await
}

impl World {
    fn create_upload(
        &self,
        name: &str,
        digest: &[u8],
        length: usize,
    ) -> Result<CreateUploadResponse, Status> {
        self.create_upload_as(api_key_context(name), digest, length)
    }

    pub(crate) fn create_upload_as(
        &self,
        context: CallContext,
        digest: &[u8],
        length: usize,
    ) -> Result<CreateUploadResponse, Status> {
        let request = CreateUploadRequest {
            content_digest: digest.to_vec().into(),
            content_length: length as u64,
        };
        self.run(call::<CreateUpload>(&self.client(), &request, context))
    }

    pub(crate) fn ticket(&self, name: &str, file: &File) -> Result<String, Status> {
        let mut response = self.create_upload(name, &file.digest.0, file.bytes.len())?;
        Ok(response.headers.remove(0).value)
    }

    pub(crate) fn put(&self, head: UploadRequestHead, body: Bytes) -> Result<(), Code> {
        self.run(send(
            self.client(),
            head,
            body,
            false,
            api_key_context("uploader"),
        ))
        .map_err(|status| status.code)
    }

    pub(crate) fn upload(&self, name: &str, file: &File) -> Result<(), Code> {
        let ticket = self.ticket(name, file).map_err(|status| status.code)?;
        self.put(file.head(&ticket), file.bytes.clone())
    }

    fn download_in(&self, isolate: &Rc<IsolateState>, name: &str, file: &File) -> Result<Vec<u8>, Status> {
        let backend = Backend::with_isolate_state(self.worker(), self.configuration(), Rc::clone(isolate));
        let started = backend.get_file(file.digest, api_key_context(name));
        self.run(async move {
            let mut download = started.await?;
            let mut bytes = Vec::new();
            while let Some(next) = download.read().await? {
                bytes.extend_from_slice(&next);
            }
            Ok(bytes)
        })
    }

    /// Returns whether `file` can be downloaded. Panics if the download is corrupt or incomplete.
    #[track_caller]
    pub(crate) fn is_served(&self, file: &File) -> bool {
        match self.download_in(&Rc::default(), "reader", file) {
            Ok(bytes) => assert!(bytes == file.bytes),
            Err(status) if status.code == Code::NotFound => return false,
            Err(status) => panic!("{status:?}"),
        }
        true
    }

    /// Returns the total size in bytes of the file pieces in the bucket and in the first volume.
    pub(crate) fn piece_bytes(&self) -> usize {
        let select = |statement| self.run_sql(ObjectName::FileVolume(0), statement);
        let in_volume = match select("SELECT 1 FROM sqlite_master WHERE name = 'chunk'").len() {
            0 => 0,
            _ => select("SELECT coalesce(sum(length(data)), 0) FROM chunk")[0]
                .unsigned(0)
                .expect("a sum"),
        };
        let folders = self.bucket().folders.borrow();
        let in_bucket = folders.get(&FILES).into_iter().flatten();
        in_volume as usize + in_bucket.map(|(_, data)| data.len()).sum::<usize>()
    }
}

fn rejection_category<T: std::fmt::Debug>(rejected: Result<T, Status>) -> String {
    limited_category(&rejected.expect_err("a refusal")).expect("a limit")
}

// ATCH-001, ATCH-021, ATCH-028
#[test]
fn create_upload_validates_its_request_and_returns_the_file_url() {
    let world = world_with_files(false, |_| {});
    let file = File::new(1, 10);
    let offer = world.configuration().to_wire().attachments.expect("an offer");
    assert_eq!(
        (offer.max_upload_bytes, offer.retention_seconds),
        (26_214_416, 7_776_000)
    );
    let response = world.create_upload("a", &file.digest.0, 10).expect("created");
    assert_eq!(response.url, format!("{}/{}", offer.base_url, file.digest));
    assert_eq!((&response.method[..], response.expires_in_seconds), ("PUT", 900));
    let longest = FILE_BYTES_MAX as usize;
    assert!(world.create_upload("a", &[0; 32], longest).is_ok());
    for (digest, length) in [(31, 1), (33, 1), (32, 0), (32, longest + 1)] {
        let rejection = world
            .create_upload("a", &vec![0; digest], length)
            .expect_err("invalid");
        assert_eq!(rejection.code, Code::InvalidArgument);
    }
}

// ATCH-001, ATCH-021
#[test]
fn disabling_files_rejects_transfers_but_still_deletes_expired_files() {
    let world = world_with_files(true, |_| {});
    let file = File::new(1, 10);
    world.upload("a", &file).expect("stored");
    let ticket = world.ticket("a", &file).expect("a ticket");
    let mut configuration = Configuration::clone(&world.configuration());
    configuration.files.is_enabled = false;
    assert_eq!(configuration.to_wire().attachments, None);
    world.redeploy(configuration);
    assert_eq!(world.upload("a", &file), Err(Code::Unimplemented));
    assert_eq!(
        world.put(file.head(&ticket), file.bytes.clone()),
        Err(Code::Unimplemented)
    );
    let rejection = world.download_in(&Rc::default(), "a", &file).expect_err("off");
    assert_eq!(rejection.code, Code::Unimplemented);
    world.advance_ms(93 * DAY_MS);
    assert_eq!(world.piece_bytes(), 0);
}

// ATCH-002
#[test]
fn base_url_parsing_rejects_urls_that_clients_would_not_accept() {
    for (url, expected) in [
        ("https://talk.example/a/files", Ok(())),
        ("http://localhost:8787", Ok(())),
        ("http://[::1]/files", Ok(())),
        ("http://talk.example/files", Err(BaseUrlError::NotHttps)),
        ("http://a.localhost/files", Err(BaseUrlError::NotHttps)),
        ("https://me@talk.example", Err(UrlError::Credentials.into())),
        ("https://talk.example:0", Err(UrlError::Authority.into())),
        ("https://talk.example/files/", Err(BaseUrlError::Path)),
        ("https://talk.example/../files", Err(BaseUrlError::Path)),
        ("https://talk.example/files?a", Err(BaseUrlError::Path)),
        ("https://talk.example?a", Err(BaseUrlError::Path)),
    ] {
        assert_eq!(url.parse::<BaseUrl>().map(drop), expected, "{url}");
    }
    for (request, expected) in [
        ("http://127.0.0.1:81/a.B/C", "http://127.0.0.1:81/files"),
        ("http://talk.example/a.B/C", "https://talk.example/files"),
    ] {
        assert_eq!(BaseUrl::from_request_url(request), expected.parse().ok());
    }
}

// ATCH-007, ATCH-023, ATCH-025
#[test]
fn upload_requires_a_valid_ticket_and_a_body_matching_its_digest_and_length() {
    for has_bucket in [false, true] {
        let world = world_with_files(has_bucket, |_| {});
        let file = File::new(1, 2 * MIB + 5);
        let ticket = world.ticket("a", &file).expect("a ticket");
        let head = file.head(&ticket);
        let other = File::new(2, file.bytes.len());
        let declared = UploadRequestHead {
            length: Some(7),
            ..head.clone()
        };
        let longer = File::new(1, file.bytes.len() + 1).bytes;
        for (head, body, expected) in [
            (head.clone(), other.bytes.clone(), Code::InvalidArgument),
            (head.clone(), file.bytes.slice(..2 * MIB), Code::InvalidArgument),
            (head.clone(), longer, Code::InvalidArgument),
            (declared, file.bytes.clone(), Code::InvalidArgument),
            (file.head("guessed"), file.bytes.clone(), Code::PermissionDenied),
            (other.head(&ticket), other.bytes.clone(), Code::PermissionDenied),
        ] {
            assert_eq!(world.put(head, body), Err(expected));
            assert!(!world.is_served(&file) && !world.is_served(&other));
        }
        world.advance_ms(1_000);
        assert_eq!(world.piece_bytes(), 0);

        assert_eq!(world.put(head.clone(), file.bytes.clone()), Ok(()));
        assert_eq!(world.put(head.clone(), other.bytes), Err(Code::AlreadyExists));
        assert!(world.is_served(&file));
        assert_eq!(world.is_awake(ObjectName::FileVolume(0)), !has_bucket);
        world.advance_ms(900_000);
        assert_eq!(world.put(head, file.bytes), Err(Code::PermissionDenied));
    }
}

#[test]
fn file_budget_rejects_only_the_caller_that_exhausted_it_until_the_retry_delay() {
    let world = world_with_files(true, |files| files.budget_mib = 1);
    // Each of these one-byte files is charged as 64 KiB.
    let created = (0..40).take_while(|_| world.create_upload("a", &[0; 32], 1).is_ok());
    assert_eq!(created.count(), 16);
    world.crash(FILES);
    world.advance_ms(1);
    assert!(world.create_upload("a", &[0; 32], MIB).is_ok());
    let rejection = world.create_upload("a", &[0; 32], 1).expect_err("used up");
    assert_eq!(limited_category(&rejection).as_deref(), Some("file_storage"));
    assert!(world.create_upload("b", &[0; 32], 1).is_ok());
    let listed = world.run_command("largest-callers", &json!({ "object": "files" }));
    assert_eq!(listed.expect("a list")["callers"][0]["bytes"], MIB + 16);
    world.advance_ms(retry_delay_ms(&rejection).expect("a delay") - 1);
    assert!(world.create_upload("a", &[0; 32], 1).is_err());
    world.advance_ms(1);
    assert!(world.create_upload("a", &[0; 32], 1).is_ok());
}

#[test]
fn each_reuse_of_an_upload_ticket_is_charged_to_the_caller_that_created_it() {
    let world = world_with_files(true, |files| files.budget_mib = 3);
    let file = File::new(1, MIB);
    let junk = File::new(2, MIB);
    let head = file.head(&world.ticket("a", &file).expect("a ticket"));
    let results = [(); 4].map(|()| world.put(head.clone(), junk.bytes.clone()));
    assert_eq!(results[..3], [Err(Code::InvalidArgument); 3]);
    assert_eq!(results[3], Err(Code::ResourceExhausted));
    assert_eq!(world.call_count(FILES, "put"), 3);
}

#[test]
fn file_budgets_shrink_as_storage_fills_and_tickets_reserve_no_space() {
    let world = world_with_files(true, |files| (files.budget_mib, files.capacity_mib) = (1, 2));
    let late = File::new(3, 10);
    let ticket = world.ticket("late", &late).expect("a ticket");
    world
        .create_upload("stranger", &[0; 32], 25 * MIB)
        .expect("created");
    world.upload("a", &File::new(1, MIB)).expect("stored");
    let created = (0..40).take_while(|_| world.create_upload("b", &[0; 32], 1).is_ok());
    assert_eq!(created.count(), 4, "half full leaves a quarter of the budget");
    world.upload("c", &File::new(2, MIB)).expect("stored");
    assert_eq!(
        rejection_category(world.create_upload("d", &[0; 32], 1)),
        "file_capacity"
    );
    assert_eq!(
        world.put(late.head(&ticket), late.bytes),
        Err(Code::ResourceExhausted)
    );
    assert!(world.is_served(&File::new(1, MIB)));
}

#[test]
fn download_rate_limit_charges_for_the_whole_file_up_front() {
    let world = world_with_files(true, |_| {});
    let file = File::new(1, MIB);
    let mut configuration = Configuration::clone(&world.configuration());
    configuration.rates.set("DOWNLOAD", "2500/60").expect("a rate");
    world.redeploy(configuration);
    world.upload("a", &file).expect("stored");
    let isolate = Rc::default();
    for _ in 0..2 {
        assert!(world.download_in(&isolate, "greedy", &file).is_ok());
    }
    assert_eq!(
        rejection_category(world.download_in(&isolate, "greedy", &file)),
        "download"
    );
    assert_eq!(world.call_count(FILES, "read"), 2);
    assert!(world.download_in(&isolate, "a", &file).is_ok());
}

#[test]
fn abandoned_download_is_not_charged_for_unread_bytes() {
    let world = world_with_files(true, |_| {});
    let file = File::new(1, MIB);
    let mut configuration = Configuration::clone(&world.configuration());
    configuration.rates.set("DOWNLOAD", "1500/60").expect("a rate");
    world.redeploy(configuration);
    world.upload("a", &file).expect("stored");
    let isolate = Rc::default();
    let backend = Backend::with_isolate_state(world.worker(), world.configuration(), Rc::clone(&isolate));
    drop(
        world
            .run(backend.get_file(file.digest, api_key_context("b")))
            .expect("begun"),
    );
    assert!(world.download_in(&isolate, "b", &file).is_ok());
}

#[test]
fn stalled_transfers_do_not_block_other_callers() {
    let world = world_with_files(true, |files| files.budget_mib = 10_000);
    let earlier = File::new(2, 2 * MIB);
    let file = File::new(1, MIB + 1);
    world.upload("a", &earlier).expect("stored");
    let isolate = Rc::<IsolateState>::default();
    let backend = || Backend::with_isolate_state(world.worker(), world.configuration(), Rc::clone(&isolate));
    let start_upload = |name: &str, file: &File, sent: usize| {
        let head = file.head(&world.ticket(name, file).expect("a ticket"));
        let body = file.bytes.slice(..sent);
        let hangs = sent < file.bytes.len();
        world.start(send(Rc::new(backend()), head, body, hangs, api_key_context(name)))
    };
    let strangers = Vec::from_iter((0..40).map(|number| format!("stranger-{number}")));

    let silent = Vec::from_iter(strangers.iter().map(|name| start_upload(name, &file, 0)));
    let honest = start_upload("honest", &File::new(3, MIB + 1), MIB + 1);
    world.advance_ms(1_000);
    assert_eq!(honest.take(), Some(Ok(())));
    assert_eq!(world.call_count(FILES, "put"), 2 + 2, "it went in large steps");
    assert!(silent.iter().all(|upload| upload.take().is_none()));

    let mut downloads = Vec::new();
    for name in strangers.iter().flat_map(|name| [name; 4]) {
        downloads.push(world.start(backend().get_file(earlier.digest, api_key_context(name))));
    }
    world.advance_ms(6_000);
    let honest = start_upload("honest", &file, MIB + 1);
    world.advance_ms(30_000);
    assert_eq!(honest.take(), Some(Ok(())));
    let rejections = Vec::from_iter(silent.iter().filter_map(|upload| upload.take()));
    assert!(!rejections.is_empty());
    assert!(
        rejections
            .into_iter()
            .all(|rejected| rejection_category(rejected) == "file_transfers")
    );
    assert!(
        backend()
            .memory_lease(&api_key_context(&strangers[0]))
            .available_units()
            >= 16 * MIB as u64
    );
    let served = world.start(backend().get_file(file.digest, api_key_context("honest")));
    world.advance_ms(6_000);
    assert!(matches!(served.take(), Some(Ok(_))));
    let mut started = downloads.iter().filter_map(|download| download.take()?.ok());
    assert!(started.any(|download| download.is_evicted()));
}

// ATCH-004
#[test]
fn file_expires_after_the_retention_period_counted_from_its_latest_upload() {
    for has_bucket in [false, true] {
        let world = world_with_files(has_bucket, |_| {});
        let file = File::new(1, MIB + 1);
        world.upload("a", &file).expect("stored");
        world.advance_ms(10 * DAY_MS);
        assert_eq!(world.upload("b", &file), Err(Code::AlreadyExists));
        world.advance_ms(10 * DAY_MS);
        let cheap = world.create_upload("c", &file.digest.0, 1).expect("created");
        assert_eq!(
            world.put(file.head(&cheap.headers[0].value), Bytes::new()),
            Err(Code::InvalidArgument)
        );
        world.advance_ms(80 * DAY_MS - 1);
        assert!(world.is_served(&file));
        world.advance_ms(1);
        assert!(!world.is_served(&file));
        world.advance_ms(3 * DAY_MS);
        assert_eq!((world.piece_bytes(), world.alarm_in_ms(FILES)), (0, None));
    }
}

// ATCH-005
#[test]
fn file_is_kept_until_the_operator_deletes_it_when_expiry_is_disabled() {
    let world = world_with_files(false, |files| files.retention_seconds = 0);
    let file = File::new(1, 100);
    world.upload("a", &file).expect("stored");
    world.advance_ms(10_000 * DAY_MS);
    assert!(world.is_served(&file) && world.alarm_in_ms(FILES).is_none());
    for deleted in [1, 0] {
        let response = world.run_command("delete-file", &json!({ "digest": file.digest.to_string() }));
        assert_eq!(response, Ok(json!({ "deleted": deleted })));
    }
    assert!(!world.is_served(&file));
    world.advance_ms(3 * DAY_MS);
    assert_eq!(world.piece_bytes(), 0);
}
