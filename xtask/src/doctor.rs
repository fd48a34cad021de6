//! `cargo xtask doctor`: lists the installed tools and explains how to install any that are missing.

use std::process::Command;

use crate::{
    children, output,
    tools::{self, ToolStatus, browsers::Browser},
    workspace::Workspace,
};

/// Prints one line for each tool.
pub(crate) fn run(workspace: &Workspace) {
    for found in check_tools(workspace) {
        output::print(&format!("{}\n", format_status(&found)));
    }
}

fn check_tools(workspace: &Workspace) -> Vec<ToolStatus> {
    let version = |program: &str, argument: &str| children::output(Command::new(program).arg(argument));
    let mut found = vec![ToolStatus {
        name: "rustc",
        wanted: concat!(">= ", env!("CARGO_PKG_RUST_VERSION")).to_owned(),
        found: version("rustc", "--version"),
        remedy: None,
    }];
    found.extend(tools::check_tools(workspace));
    found.push(ToolStatus {
        name: "cargo-nextest",
        wanted: "any, for quicker tests".to_owned(),
        found: version("cargo-nextest", "--version").and_then(|text| text.lines().next().map(str::to_owned)),
        remedy: None,
    });
    found.extend(Browser::ALL.map(|browser| {
        let path = browser.find();
        ToolStatus {
            name: browser.name(),
            wanted: "any, for browser tests".to_owned(),
            remedy: path
                .is_none()
                .then(|| "cargo xtask test browser installs it on Debian as root".to_owned()),
            found: path.map(|path| path.display().to_string()),
        }
    }));
    found
}

fn format_status(tool: &ToolStatus) -> String {
    let found = tool.found.as_deref().unwrap_or("missing");
    let remedy = tool
        .remedy
        .as_ref()
        .map(|remedy| format!("  -> {remedy}"))
        .unwrap_or_default();
    format!("{:<16} {found} (wanted: {}){remedy}", tool.name, tool.wanted)
}
