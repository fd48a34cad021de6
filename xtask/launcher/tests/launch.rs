//! Runs the launcher in an empty folder, with `false` and `true` in place of cargo and `echo` in place of
//! xtask.

use std::{fs, io, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

#[test]
fn the_first_start_says_how_long_it_takes_and_later_starts_only_run_xtask() -> io::Result<()> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("launcher");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder)?;
    let launcher = folder.join("launcher");
    let xtask = folder.join("xtask");
    fs::copy(env!("CARGO_BIN_EXE_xtask-launcher"), &launcher)?;
    let run = |cargo| {
        Command::new(&launcher)
            .env("CARGO", cargo)
            .args(["dev", "--fresh"])
            .output()
    };

    assert!(String::from_utf8_lossy(&run("false")?.stderr).contains("minutes"));

    fs::write(&xtask, "#!/bin/sh\necho \"$@\"\n")?;
    fs::set_permissions(&xtask, fs::Permissions::from_mode(0o755))?;
    let later = run("true")?;
    assert_eq!(later.stdout, b"dev --fresh\n");
    assert!(!String::from_utf8_lossy(&later.stderr).contains("minutes"));
    assert!(!run("false")?.status.success(), "an outdated xtask must not run");
    Ok(())
}
