//! The Unix implementation of the launcher, which compiles xtask and runs it.

use std::{
    env, io,
    os::unix::process::CommandExt as _,
    process::Command,
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

const ANNOUNCEMENT: &str = "Compiling xtask, the build tool of this project: about a minute on two cores.\n\
    The first build of the backend, the client and the site then takes 3 to 8 more minutes.\n\
    Later starts take seconds.";

/// The delay before the first progress message, which gives cargo time to find that xtask is up to date.
const FIRST_REPORT_DELAY: Duration = Duration::from_secs(3);
/// The interval between subsequent progress messages.
const REPORT_INTERVAL: Duration = Duration::from_secs(20);

/// Compiles xtask and replaces this process with it. Returns only on failure.
pub(crate) fn launch() -> io::Result<()> {
    let xtask = env::current_exe()?.with_file_name("xtask");
    if !xtask.exists() {
        eprintln!("{ANNOUNCEMENT}");
    }
    let (compiling, done) = mpsc::channel();
    thread::spawn(move || report_until(&done));
    let status = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
        .args(["build", "--quiet", "--package", "xtask"])
        .status()?;
    drop(compiling);
    if !status.success() {
        return Err(io::Error::other(format!("cargo build failed ({status})")));
    }
    Err(Command::new(xtask).args(env::args_os().skip(1)).exec())
}

fn report_until(done: &Receiver<()>) {
    let start = Instant::now();
    let mut wait = FIRST_REPORT_DELAY;
    while done.recv_timeout(wait) == Err(RecvTimeoutError::Timeout) {
        eprintln!("[{:6.1} s] compiling xtask", start.elapsed().as_secs_f64());
        wait = REPORT_INTERVAL;
    }
}
