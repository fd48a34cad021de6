//! Installs system packages with apt-get. Requires root on Debian.

use std::{path::Path, process::Command};

use crate::{children, progress};

/// Whether apt-get is available and this process is running as root.
pub(crate) fn can_install() -> bool {
    Path::new("/usr/bin/apt-get").exists() && rustix::process::geteuid().is_root()
}

/// Installs `packages`, described as `what` in the progress line. Fails if apt-get fails.
pub(crate) fn install(what: &str, packages: &[&str]) -> anyhow::Result<()> {
    progress::step(format_args!("installing {what} from Debian's packages"));
    children::run("apt-get update", apt_get().arg("update"))?;
    children::run(
        &format!("apt-get install {}", packages.join(" ")),
        apt_get()
            .args(["install", "--yes", "--no-install-recommends"])
            .args(packages),
    )
}

fn apt_get() -> Command {
    let mut command = Command::new("apt-get");
    command.arg("--quiet=2").env("DEBIAN_FRONTEND", "noninteractive");
    command
}
