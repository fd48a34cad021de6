//! Runs the launcher in an empty folder, with cargo replaced by `false` or `true` and xtask by `echo`.

use std::{fs, io, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

#[test]
fn launcher_prints_a_time_estimate_on_the_first_run_and_forwards_arguments_to_xtask() -> io::Result<()> {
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
