//! `cargo xtask doctor`: checks the installed tools, the configuration and the health of a running deployment.

use std::{
    env,
    io::Write as _,
    process::{Command, Stdio},
    time::Duration,
};

use anyhow::Context as _;
use conclave_proto::{
    conclave::operator::v1::{GetStatusRequest, GetStatusResponse, operator_service},
    grpc::health::v1::{HealthCheckRequest, HealthCheckResponse, health},
    xmtp::backend::v1::{GetConfigurationRequest, GetConfigurationResponse, configuration_service},
};

use crate::{
    call::{self, Origin},
    children,
    cli::DoctorArguments,
    dev,
    tools::{self, Found, chromium},
    workspace::Workspace,
};

/// How long a deployment may take to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// The environment variable with the deployment's API key or token. A command-line argument would be visible to every
/// user on the machine.
pub(crate) const CREDENTIAL_VARIABLE: &str = "CONCLAVE_CREDENTIAL";

/// The version of this checkout.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Prints the report. Fails if the URL or credential cannot be used.
pub(crate) fn run(workspace: &Workspace, arguments: &DoctorArguments) -> anyhow::Result<()> {
    let mut origin = Origin::parse(&arguments.url)?;
    if let Ok(credential) = env::var(CREDENTIAL_VARIABLE) {
        origin = origin.with_credential(credential).context(CREDENTIAL_VARIABLE)?;
    }
    println!("tools");
    for found in survey(workspace) {
        println!("  {}", line(&found));
    }
    println!("\nconfiguration of wrangler.toml and .dev.vars (secrets kept on Cloudflare are not seen here)");
    match configuration(workspace) {
        Ok(said) => said.lines().for_each(|line| println!("  {line}")),
        Err(error) => println!("  cannot be checked: {error:#}"),
    }
    println!("\ndeployment at {origin}");
    print!("{}", deployment(&origin));
    Ok(())
}

/// Validates the variables with the `operations` crate and returns its report. The check is a separate program, so
/// that building xtask does not compile that crate.
fn configuration(workspace: &Workspace) -> anyhow::Result<String> {
    let variables = dev::variables(workspace)?;
    let input: String = variables
        .iter()
        .map(|(name, variable)| match variable.as_text() {
            Some(text) => format!("{name}\0={text}\0"),
            None => format!("{name}\0\0"),
        })
        .collect();
    let mut check = workspace
        .cargo()
        .args(["run", "--quiet", "--package", "conclave-operations"])
        .args(["--example", "check"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    check
        .stdin
        .take()
        .context("cannot open the check's standard input")?
        .write_all(input.as_bytes())?;
    Ok(String::from_utf8(check.wait_with_output()?.stdout)?)
}

/// Reports a deployment's health, configuration and status, or the errors from fetching them.
fn deployment(origin: &Origin) -> String {
    let health = call::unary::<health::Check>(origin, &HealthCheckRequest::default(), ANSWER_WITHIN);
    let health = match health {
        Ok(health) => health,
        Err(error) => return format!("  no answer: {error:#}\n"),
    };
    let mut said = described_health(&health);
    let configuration = call::unary::<configuration_service::GetConfiguration>(
        origin,
        &GetConfigurationRequest {},
        ANSWER_WITHIN,
    );
    said += &configuration.map_or_else(failure, |configuration| described_configuration(&configuration));
    said += &match call::operator_status(origin, ANSWER_WITHIN) {
        Ok(status) => described_storage(&status),
        Err(error) => format!(
            "  storage           not shown ({error:#}); it needs the operator's token in {CREDENTIAL_VARIABLE}\n"
        ),
    };
    let status = call::unary::<operator_service::GetStatus>(origin, &GetStatusRequest {}, ANSWER_WITHIN);
    said += &status.map_or_else(
        |error| {
            format!(
                "{}  -> the credential is read from {CREDENTIAL_VARIABLE}\n",
                failure(error)
            )
        },
        |status| described(&status),
    );
    said
}

fn failure(error: anyhow::Error) -> String {
    format!("  refused           {error:#}\n")
}

fn described_health(health: &HealthCheckResponse) -> String {
    format!("  health            {}\n", health.status().as_str_name())
}

fn described_configuration(configuration: &GetConfigurationResponse) -> String {
    let same = if configuration.server_version == VERSION {
        "same as this checkout".to_owned()
    } else {
        format!("this checkout is {VERSION}")
    };
    let auth = configuration.auth.clone().unwrap_or_default();
    let credentials = if auth.enabled {
        format!("asked for; {} signing key(s)", auth.keys.len())
    } else {
        "none asked for".to_owned()
    };
    format!(
        "  server version    {} ({same})\n  credentials       {credentials}\n",
        configuration.server_version
    )
}

/// Reports the fullest shard, the size of all archives, and each shard's advice for the operator.
fn described_storage(status: &serde_json::Value) -> String {
    let mib = |bytes: &serde_json::Value| bytes.as_u64().unwrap_or(0).div_ceil(1 << 20);
    let (mut fullest, mut archived, mut warnings) = (0, 0, String::new());
    let objects = status["objects"].as_array().into_iter().flatten();
    for shard in objects.filter(|object| object["archive"].is_object()) {
        fullest = fullest.max(mib(&shard["bytes"]));
        archived += mib(&shard["archive"]["bytes"]);
        for advice in shard["archive"]["advice"].as_array().into_iter().flatten() {
            let [name, advice] = [&shard["name"], advice].map(|text| text.as_str().unwrap_or_default());
            warnings += &format!("  warning           {name} {advice}\n");
        }
    }
    let capacity = mib(&status["shardCapacityBytes"]);
    format!("  fullest shard     {fullest} of {capacity} MiB\n  archived          {archived} MiB\n{warnings}")
}

fn survey(workspace: &Workspace) -> Vec<Found> {
    let version = |program: &str, argument: &str| children::output(Command::new(program).arg(argument));
    let browser = chromium::find();
    let mut found = vec![Found {
        name: "rustc",
        wanted: concat!(">= ", env!("CARGO_PKG_RUST_VERSION")).to_owned(),
        found: version("rustc", "--version"),
        remedy: None,
    }];
    found.extend(tools::survey(workspace));
    found.push(Found {
        name: "cargo-nextest",
        wanted: "any, for quicker tests".to_owned(),
        found: version("cargo-nextest", "--version").and_then(|text| text.lines().next().map(str::to_owned)),
        remedy: None,
    });
    found.push(Found {
        name: "chromium",
        wanted: "any, for browser tests".to_owned(),
        remedy: browser
            .is_none()
            .then(|| "cargo xtask test browser installs it on Debian as root".to_owned()),
        found: browser.map(|path| path.display().to_string()),
    });
    found
}

fn line(tool: &Found) -> String {
    let found = tool.found.as_deref().unwrap_or("missing");
    let remedy = tool
        .remedy
        .as_ref()
        .map(|remedy| format!("  -> {remedy}"))
        .unwrap_or_default();
    format!("{:<16} {found} (wanted: {}){remedy}", tool.name, tool.wanted)
}

fn described(status: &GetStatusResponse) -> String {
    let boundary = status.closed_allocation_boundary.map_or_else(
        || "not known yet: a restarted Sequencer waits for its shards".to_owned(),
        |id| id.to_string(),
    );
    format!(
        "  identifier        {}\n  router instance   {}\n  shards            {} (fixed at the first start)\n  closed boundary   {boundary}\n  \
         last id           {}\n  sequencer epoch   {}\n\n\
         A deployment's router instance changes with a restore or a new CONCLAVE_RESTORED (docs/backup.md), \
         and when\nits storage is replaced: locally, end `cargo xtask dev` and remove its state folder; on Cloudflare, \
         deploy under a new\nname. Both begin empty.\n",
        status.identifier,
        status.router_instance_id,
        status.shard_count,
        status.last_allocated_sequence_id,
        status.sequencer_epoch,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_storage_report_has_the_fullest_shard_and_its_advice() {
        let status = serde_json::json!({ "shardCapacityBytes": 8 << 20, "objects": [
            { "name": "shard-0", "bytes": 5 << 20, "archive": { "bytes": 9 << 20, "advice": ["is filling up"] } },
            { "name": "shard-1", "bytes": 1 << 20, "archive": { "bytes": 1 << 20, "advice": [] } },
            { "name": "registry", "bytes": 7 << 20 },
        ] });
        assert_eq!(
            described_storage(&status),
            "  fullest shard     5 of 8 MiB\n  archived          10 MiB\n  warning           shard-0 is filling up\n"
        );
    }

    #[test]
    fn a_boundary_that_is_not_known_is_not_shown_as_zero() {
        let status = GetStatusResponse {
            shard_count: 4,
            ..GetStatusResponse::default()
        };
        assert!(described(&status).contains("closed boundary   not known yet"));
        let status = GetStatusResponse {
            closed_allocation_boundary: Some(7),
            ..status
        };
        assert!(described(&status).contains("closed boundary   7\n"));
    }
}
