//! Test-only requests that inject failures and show their effects.
//!
//! `/fail/worker/HOW` fails in the Worker. `/fail/shard/HOW` writes a row in shard 0 and then fails. Other
//! paths under `/fail/shard/`:
//!
//! - `rows`: the number of those test rows that were stored.
//! - `memory`: the size of the isolate's WebAssembly memory, in bytes. It never shrinks.
//! - `sockets`: the number of open message streams.
//! - `hold` and `release`: block and unblock every wait for durability. `held` responds once such a wait is
//!   blocked.
//!
//! `/fail/worker/abandon` leaves a timer and a message stream to the garbage collector.
//! `/fail/worker/collect` runs it, which needs V8's `--expose-gc`, and responds with the number of such pairs
//! that it has freed.

use std::cell::Cell;

use conclave_sql::{Sql, SqlError, Value};
use conclave_topiclog::platform::{CallError, ObjectName, ObjectPlatform as _, Platform as _};
use futures_util::FutureExt as _;
use js_sys::{Function, Reflect};
use wasm_bindgen::{JsCast as _, prelude::Closure};
use worker::web_sys::Response;

use crate::{
    durable_object_platform::DurableObject, platform::WorkerPlatform, response::plain_response, time,
};

/// The interval for checking whether a hold has been released.
const HOLD_POLL_MS: u32 = 10;

thread_local! {
    /// While true, `sync` blocks.
    static IS_HELD: Cell<bool> = const { Cell::new(false) };
    /// The number of tasks that the hold blocks.
    static WAITING: Cell<u32> = const { Cell::new(0) };
    /// The number of [`Collected`] values that have been dropped.
    static COLLECTED: Cell<u32> = const { Cell::new(0) };
}

/// Waits until a `/fail/shard/hold` is released.
pub(crate) async fn wait_for_hold_release() {
    WAITING.set(WAITING.get() + 1);
    while IS_HELD.get() {
        time::delay(HOLD_POLL_MS).await;
    }
    WAITING.set(WAITING.get() - 1);
}

/// Counts itself in [`COLLECTED`] when it is dropped.
struct Collected;

impl Drop for Collected {
    fn drop(&mut self) {
        COLLECTED.set(COLLECTED.get() + 1);
    }
}

/// Hands a running timer and an open message stream to a JavaScript value that nothing refers to.
async fn abandon(platform: &WorkerPlatform) -> Option<()> {
    let stream = platform.connect(0).await.ok()?;
    let mut timer = time::delay(u32::MAX);
    (&mut timer).now_or_never();
    let owned = (timer, stream, Collected);
    Closure::<dyn Fn()>::new(move || _ = std::hint::black_box(&owned)).into_js_value();
    Some(())
}

/// Runs the garbage collector. Its finalizers run later, outside any request.
fn collect() -> Option<u32> {
    let global = js_sys::global();
    let gc: Function = Reflect::get(&global, &"gc".into()).ok()?.dyn_into().ok()?;
    gc.call0(&global).ok()?;
    Some(COLLECTED.get())
}

const PREFIX: &str = "/fail/";
const METHOD_PREFIX: &str = "fail-";
const CALL_DEADLINE_MS: u32 = 5_000;

/// Handles a `/fail/` request by failing in the Worker or forwarding it to shard 0. Responds with 200 and the
/// shard's result, 503 if the call fails, or 504 on timeout. Returns `None` for any other path.
pub(crate) async fn inject_in_worker(platform: &WorkerPlatform, path: &str) -> Option<Response> {
    let (place, how) = path.strip_prefix(PREFIX)?.split_once('/')?;
    #[cfg(target_arch = "wasm32")]
    if how == "memory" {
        const PAGE_BYTES: usize = 65_536;
        let bytes = core::arch::wasm32::memory_size(0) * PAGE_BYTES;
        return Some(plain_response(200, &[], bytes.to_string().as_bytes()));
    }
    if place == "worker" {
        return Some(match how {
            "abandon" => abandon(platform).await.map(|()| plain_response(200, &[], &[]))?,
            "collect" => plain_response(200, &[], collect()?.to_string().as_bytes()),
            _ => {
                fail(how);
                plain_response(400, &[], &[])
            }
        });
    }
    let method = format!("{METHOD_PREFIX}{how}");
    let call = platform.call(ObjectName::Shard(0), &method, Vec::new(), CALL_DEADLINE_MS);
    Some(match call.await {
        Ok(body) => plain_response(200, &[], &body),
        Err(CallError::DeadlineExceeded { .. }) => plain_response(504, &[], &[]),
        Err(CallError::OutcomeUnknown { .. }) => plain_response(503, &[], &[]),
    })
}

/// Handles a `fail-` method in a Durable Object, typically by writing a row and then failing. Returns `None`
/// for any other method.
pub(crate) async fn inject_in_object(platform: &DurableObject, method: &str) -> Option<Vec<u8>> {
    let how = method.strip_prefix(METHOD_PREFIX)?;
    let sql = platform.sql();
    sql.execute(
        "CREATE TABLE IF NOT EXISTS test_failure (number INTEGER PRIMARY KEY)",
        &[],
    )
    .ok()?;
    let write = || sql.execute("INSERT INTO test_failure (number) VALUES (NULL)", &[]);
    let rows = || {
        let rows = sql.query("SELECT count(*) FROM test_failure", &[]).ok()?;
        rows.first().and_then(|row| row.unsigned(0).ok())
    };
    match how {
        "rows" => return rows().map(|count| count.to_string().into_bytes()),
        "sockets" => return Some(platform.sockets().len().to_string().into_bytes()),
        "hold" => IS_HELD.set(true),
        "release" => IS_HELD.set(false),
        "held" => {
            while WAITING.get() == 0 {
                time::delay(HOLD_POLL_MS).await;
            }
        }
        "write" => write().ok()?,
        "wait" => wait_for_hold_release().await,
        "rollback" => {
            let undone: Result<(), SqlError> = sql.transaction(|| {
                write()?;
                Err(SqlError::Shape {
                    column: 0,
                    expected: "",
                    found: "",
                })
            });
            undone.err()?;
        }
        "constraint" => {
            let values = [Value::from(1_000_000_u32)];
            sql.execute("INSERT INTO test_failure (number) VALUES (?)", &values)
                .ok()?;
            let twice = sql.execute("INSERT INTO test_failure (number) VALUES (?)", &values);
            sql.execute("DELETE FROM test_failure WHERE number = ?", &values)
                .ok()?;
            return Some(if matches!(twice, Err(SqlError::Constraint { .. })) {
                b"refused".to_vec()
            } else {
                b"".to_vec()
            });
        }
        "panic-in-transaction" => {
            write().ok()?;
            let _: Result<(), SqlError> = sql.transaction(|| {
                write()?;
                fail("panic");
                Ok(())
            });
        }
        "panic-after-sync" => {
            write().ok()?;
            platform.sync().await.ok()?;
            write().ok()?;
            fail("panic");
        }
        _ => {
            write().ok()?;
            fail(how);
        }
    }
    Some(b"done".to_vec())
}

#[allow(clippy::panic, reason = "this module exists to inject failures")]
fn fail(how: &str) {
    match how {
        "panic" => panic!("on purpose"),
        "trap" => std::process::abort(),
        "overflow" => {
            std::hint::black_box(overflow_stack(1));
        }
        _ => {}
    }
}

#[allow(unconditional_recursion, reason = "deliberately overflows the stack")]
fn overflow_stack(depth: u64) -> u64 {
    std::hint::black_box(overflow_stack(std::hint::black_box(depth) + 1)) + 1
}
