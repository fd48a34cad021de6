//! Tests file storage under crashes, lost calls and restores. A file must be served completely or not at all,
//! and no orphaned data may remain.

use conclave_grpc_web::Code;
use conclave_topiclog::{Configuration, platform::ObjectName};
use futures_channel::oneshot;
use serde_json::json;

use super::{
    archive::{DAY_MS, world_with},
    budgets::api_key_context,
    files::{File, MIB, send, world_with_files},
    world::{CallFate, World},
};

const HOUR_MS: u64 = DAY_MS / 24;

/// Starts an upload whose client sends the first piece immediately, and the rest when the returned sender is
/// dropped.
fn start_slow_upload(
    world: &World,
    file: &File,
) -> (oneshot::Sender<()>, impl Fn() -> Option<Result<(), Code>> + use<>) {
    let head = file.head(&world.ticket("a", file).expect("a ticket"));
    let (go_on, mut held) = oneshot::channel();
    let backend = world.client();
    let mut body = file.bytes.clone();
    let result = world.start(async move {
        let read = async |bytes: usize| {
            if body.len() == 1 {
                let _ = (&mut held).await;
            }
            Ok(body.split_to(bytes.min(body.len())))
        };
        let stored = backend.put_file(head, read, &api_key_context("a")).await;
        stored.map_err(|status| status.code)
    });
    world.settle();
    (go_on, move || result.take())
}

#[test]
fn upload_succeeds_without_duplicate_data_when_a_call_is_lost_or_repeated() {
    let file = File::new(1, MIB + 1);
    for method in ["put", "finish"] {
        for fate in [CallFate::LoseRequest, CallFate::LoseResponse, CallFate::Repeat] {
            let world = world_with_files(true, |_| {});
            let mut fate = Some(fate);
            let head = file.head(&world.ticket("a", &file).expect("a ticket"));
            world.on_call(move |_, called| fate.take_if(|_| called == method).unwrap_or(CallFate::Respond));
            let result = world.start(send(
                world.client(),
                head,
                file.bytes.clone(),
                false,
                api_key_context("a"),
            ));
            world.advance_ms(3 * HOUR_MS);
            assert_eq!(result.take(), Some(Ok(())), "{method}");
            assert!(world.is_served(&file));
            assert_eq!(world.piece_bytes(), file.bytes.len());
        }
    }
}

#[test]
fn stalled_upload_is_aborted_and_its_pieces_are_deleted() {
    for is_deletion_failing in [false, true] {
        let world = world_with_files(false, |_| {});
        let file = File::new(1, MIB + 1);
        let (go_on, result) = start_slow_upload(&world, &file);
        assert_eq!(world.piece_bytes(), MIB);
        // If the response to the deletion is lost, the piece is deleted but the Files object still lists it.
        world.on_call(move |_, method| match is_deletion_failing && method == "delete" {
            true => CallFate::LoseResponse,
            false => CallFate::Respond,
        });
        world.advance_ms(HOUR_MS + 1_000);
        assert_eq!(world.piece_bytes(), 0);
        drop(go_on);
        world.settle();
        assert_eq!(result(), Some(Err(Code::Aborted)));
        assert!(!world.is_served(&file));
        world.clear_faults();
        world.advance_ms(2 * HOUR_MS);
        assert_eq!(world.piece_bytes(), 0);
    }
}

#[test]
fn concurrent_uploads_of_the_same_file_both_succeed_and_store_one_copy() {
    let world = world_with_files(true, |_| {});
    let file = File::new(1, MIB + 1);
    let (go_on, result) = start_slow_upload(&world, &file);
    assert_eq!(world.upload("b", &file), Ok(()));
    drop(go_on);
    world.advance_ms(1_000);
    assert_eq!(result(), Some(Ok(())));
    assert!(world.is_served(&file));
    assert_eq!(world.piece_bytes(), file.bytes.len());
}

#[test]
fn backup_captures_files_at_snapshot_time_and_restores_to_a_bucket_or_a_volume() {
    let [kept, deleted, later, unfinished] = [1, 2, 3, 4].map(|seed| File::new(seed, MIB + 1));
    for from_bucket in [false, true] {
        let world = world_with_files(from_bucket, |_| {});
        for file in [&kept, &deleted] {
            world.upload("uploader-7", file).expect("stored");
        }
        let (go_on, result) = start_slow_upload(&world, &unfinished);
        let manifest = world.start_backup();
        world
            .run_command("delete-file", &json!({ "digest": deleted.digest.to_string() }))
            .expect("deleted");
        world.upload("a", &later).expect("stored");
        world.advance_ms(1_000);
        let backup = world.finish_backup(manifest, || {}).expect("a backup");
        let rows = backup.pages.iter().filter(|page| page.data.len() < MIB);
        assert!(
            !rows
                .into_iter()
                .any(|page| String::from_utf8_lossy(&page.data).contains("uploader-7"))
        );

        // Use a different seed, or the new deployment could generate a piece name that is already in the
        // backup.
        let elsewhere = World::with_seed((*world.configuration()).clone(), 2);
        elsewhere.bucket().is_bound.set(!from_bucket);
        for target in [&elsewhere, &world] {
            target.restore(&backup).expect("restored");
        }
        drop(go_on);
        for target in [&elsewhere, &world] {
            target.advance_ms(3 * HOUR_MS);
            let served = [&kept, &deleted, &later, &unfinished].map(|file| target.is_served(file));
            assert_eq!(served, [true, true, false, false]);
            assert_eq!(target.piece_bytes(), 2 * kept.bytes.len());
            target.advance_ms(93 * DAY_MS);
            assert_eq!(target.piece_bytes(), 0);
        }
        assert_eq!(result(), Some(Err(Code::Aborted)));
    }
}

#[test]
fn restore_replaces_files_only_if_the_backup_includes_them_regardless_of_settings() {
    let with = world_with_files(true, |_| {});
    let without = world_with(true, |_| {});
    let file = File::new(1, 100);
    with.upload("a", &file).expect("stored");
    let backups = (with.back_up(), without.back_up());
    with.restore(&backups.1).expect("restored");
    without.restore(&backups.0).expect("restored");
    without.redeploy(Configuration::clone(&with.configuration()));
    assert!(with.is_served(&file) && without.is_served(&file));
}

mod thorough {
    use super::*;

    #[test]
    fn crash_at_any_step_of_an_upload_stores_the_whole_file_or_nothing() {
        let file = File::new(1, MIB + 1);
        for (has_bucket, victim) in [
            (true, ObjectName::Files),
            (false, ObjectName::Files),
            (false, ObjectName::FileVolume(0)),
        ] {
            for steps in 0.. {
                let world = world_with_files(has_bucket, |_| {});
                let head = file.head(&world.ticket("a", &file).expect("a ticket"));
                let result = world.start(send(
                    world.client(),
                    head,
                    file.bytes.clone(),
                    false,
                    api_key_context("a"),
                ));
                world.step(steps);
                let early = result.take();
                world.crash(victim);
                world.advance_ms(3 * HOUR_MS);
                let is_stored = early.clone().or_else(|| result.take()).expect("an end").is_ok();
                assert_eq!(world.is_served(&file), is_stored, "{victim} after {steps}");
                assert_eq!(
                    world.piece_bytes(),
                    usize::from(is_stored) * file.bytes.len(),
                    "{victim} after {steps}"
                );
                if early.is_some() {
                    assert!(is_stored && steps > 10);
                    break;
                }
            }
        }
    }
}
