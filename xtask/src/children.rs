//! Starts child processes and kills them when xtask exits: normally, on an error, on Ctrl-C, on SIGTERM or on
//! SIGKILL.
//!
//! Each child has its own process group, and the whole group is killed.

use std::{
    collections::BTreeMap,
    io,
    os::unix::process::CommandExt as _,
    process::{Child, Command, ExitStatus, Stdio},
    sync::{Mutex, MutexGuard, PoisonError},
    thread,
    time::{Duration, Instant},
};

use anyhow::Context as _;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, kill_process_group, waitpid};
use signal_hook::{
    consts::{SIGHUP, SIGINT, SIGTERM},
    iterator::Signals,
};

/// The interval for polling a child's exit status.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The interval between progress lines for a long command.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(20);

/// How long a child started by [`start_with_cleanup`] may take to exit after SIGTERM.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(5);

/// How a child process is terminated.
#[derive(Clone, Copy, Eq, PartialEq)]
enum KillMode {
    Immediate,
    Graceful,
}

/// The running child processes, keyed by process group id.
static RUNNING: Mutex<BTreeMap<i32, KillMode>> = Mutex::new(BTreeMap::new());

fn running() -> MutexGuard<'static, BTreeMap<i32, KillMode>> {
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Installs a signal handler that cleans up and exits with `128 + signal`. Fails if it cannot be installed.
pub(crate) fn install_signal_handler() -> anyhow::Result<()> {
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP]).context("watching for Ctrl-C")?;
    thread::Builder::new().name("signals".to_owned()).spawn(move || {
        if let Some(signal) = signals.forever().next() {
            kill_all();
            std::process::exit(128 + signal);
        }
    })?;
    Ok(())
}

/// Kills all child process groups. The caller must then exit the process.
pub(crate) fn kill_all() {
    let running = running();
    for (group, kill_mode) in running.iter() {
        kill_group(*group, *kill_mode);
    }
    // Never release the lock, so that no other thread can start a new child or report a killed one as a
    // failure.
    std::mem::forget(running);
}

fn kill_group(group: i32, kill_mode: KillMode) {
    let Some(leader) = Pid::from_raw(group) else {
        return;
    };
    let is_running = || matches!(waitpid(Some(leader), WaitOptions::NOHANG), Ok(None));
    if kill_mode == KillMode::Graceful && is_running() {
        let asked = Instant::now();
        let _ = kill_process(leader, Signal::TERM);
        while is_running() && asked.elapsed() < CLEANUP_TIMEOUT {
            thread::sleep(POLL_INTERVAL);
        }
    }
    // The group may already have exited.
    let _ = kill_process_group(leader, Signal::KILL);
}

/// A guard that kills a child process and its process group when dropped.
pub(crate) struct ChildGuard {
    child: Child,
    group: i32,
    watchdog: Option<Child>,
}

impl ChildGuard {
    /// Returns the exit status without blocking, if the child has exited.
    pub(crate) fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        self.child.try_wait()
    }

    /// Returns the underlying child process, for access to its pipes.
    pub(crate) fn child(&mut self) -> &mut Child {
        &mut self.child
    }
}

impl Drop for ChildGuard {
    fn drop(&mut self) {
        let mut running = running();
        if let Some(kill_mode) = running.remove(&self.group) {
            kill_group(self.group, kill_mode);
        }
        drop(running);
        let _ = self.child.wait();
        let _ = self.watchdog.as_mut().map(Child::wait);
    }
}

/// Starts `command` in a new process group. Fails if the program cannot start.
pub(crate) fn start(command: &mut Command) -> anyhow::Result<ChildGuard> {
    start_with(command, KillMode::Immediate)
}

/// Like [`start`], but for a child that cleans up after itself. The child receives SIGTERM and has a few
/// seconds to exit before its process group is killed.
pub(crate) fn start_with_cleanup(command: &mut Command) -> anyhow::Result<ChildGuard> {
    start_with(command, KillMode::Graceful)
}

fn start_with(command: &mut Command, kill_mode: KillMode) -> anyhow::Result<ChildGuard> {
    let mut running = running();
    let name = command.get_program().to_string_lossy().into_owned();
    let child = command
        .process_group(0)
        .spawn()
        .with_context(|| format!("cannot start `{name}`"))?;
    let group = child.id().cast_signed();
    running.insert(group, kill_mode);
    // A child that cleans up after itself gets no watchdog, so it must detect on its own that xtask has
    // exited. The local server does so when its standard input closes.
    let watchdog = (kill_mode == KillMode::Immediate)
        .then(|| spawn_watchdog(group))
        .flatten();
    Ok(ChildGuard {
        child,
        group,
        watchdog,
    })
}

/// Starts a watchdog process in `group` that kills the whole group when its standard input closes, which
/// happens even if xtask receives SIGKILL. Returns `None` if the group has already exited.
fn spawn_watchdog(group: i32) -> Option<Child> {
    let mut shell = Command::new("sh");
    shell.args(["-c", "read -r _; kill -KILL 0"]).process_group(group);
    shell
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    shell.spawn().ok()
}

/// Runs `command` to completion. Its output goes to standard error, to keep standard output machine-readable.
///
/// # Errors
/// Fails if the command cannot start or is unsuccessful. The message begins with `what`.
pub(crate) fn run(what: &str, command: &mut Command) -> anyhow::Result<()> {
    let status = run_for_status(what, command.stdout(io::stderr()))?;
    anyhow::ensure!(
        status.success(),
        "{what} failed ({status}); see its output above\n  command: {}",
        format_command(command)
    );
    Ok(())
}

/// Runs `command` to completion and returns its exit status. Fails if it cannot start.
pub(crate) fn run_for_status(what: &str, command: &mut Command) -> anyhow::Result<ExitStatus> {
    run_unless_stalled(what, command, Duration::MAX, || 0)
}

/// Like [`run_for_status`], but kills the command and fails if the value returned by `progress` does not
/// change for `limit`.
pub(crate) fn run_unless_stalled(
    what: &str,
    command: &mut Command,
    limit: Duration,
    mut progress: impl FnMut() -> u64,
) -> anyhow::Result<ExitStatus> {
    let mut child = start(command).with_context(|| format!("{what} failed"))?;
    let mut said = Instant::now();
    let mut reached = 0;
    let mut moved = said;
    loop {
        if let Some(status) = child.try_wait().with_context(|| format!("waiting for {what}"))? {
            return Ok(status);
        }
        let now_reached = progress();
        if now_reached == reached {
            anyhow::ensure!(
                moved.elapsed() < limit,
                "{what} made no progress for {} s",
                limit.as_secs()
            );
        } else {
            (reached, moved) = (now_reached, Instant::now());
        }
        if said.elapsed() >= PROGRESS_INTERVAL {
            said = Instant::now();
            crate::progress::step(format_args!("still running: {what}"));
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Runs `command` and returns its trimmed standard output, or `None` if it fails.
pub(crate) fn output(command: &mut Command) -> Option<String> {
    let output = command.output().ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn format_command(command: &Command) -> String {
    std::iter::once(command.get_program())
        .chain(command.get_args())
        .map(|word| word.to_string_lossy())
        .collect::<Vec<_>>()
        .join(" ")
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;

    use super::*;

    #[test]
    fn run_unless_stalled_times_out_only_after_progress_stops() {
        let mut looks = 0;
        let progress = || {
            looks += 1;
            looks.min(3)
        };
        let mut sleeper = Command::new("sleep");
        let error = run_unless_stalled("a sleeper", sleeper.arg("600"), Duration::ZERO, progress);
        assert_eq!(
            error.expect_err("no end").to_string(),
            "a sleeper made no progress for 0 s"
        );
        assert_eq!(looks, 4);
    }

    #[test]
    fn the_watchdog_kills_the_child_when_the_watchdogs_stdin_closes() -> anyhow::Result<()> {
        let mut guarded = start(Command::new("sleep").arg("60"))?;
        drop(guarded.watchdog.as_mut().context("a watchdog")?.stdin.take());
        assert_eq!(guarded.child().wait()?.signal(), Some(Signal::KILL.as_raw()));
        Ok(())
    }
}
