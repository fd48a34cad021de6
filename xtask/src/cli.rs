//! Defines the command line and its help text. `run` dispatches each command to its module.

use std::{fmt, path::PathBuf, process::ExitCode};

use clap::{Args, Parser, Subcommand, ValueEnum};

use crate::{
    audit, bench,
    build::{self, gateway},
    children, dev, docs, doctor, fuzz, lint, release, sim, test,
    tools::Tools,
    workspace::Workspace,
};

/// Builds, runs and tests Conclave. Start with `cargo xtask dev`.
#[derive(Debug, Parser)]
#[command(
    name = "cargo xtask",
    bin_name = "cargo xtask",
    version,
    arg_required_else_help = true,
    after_help = "Examples:\n  \
        cargo xtask dev                  serve the worker, the client and the site on http://127.0.0.1:8787\n  \
        cargo xtask test                 run the unit tests and the main paths\n  \
        cargo xtask test --all           run every test, on release builds\n  \
        cargo xtask lint                 check formatting, types, lints and documents\n  \
        cargo xtask bench publish        measure the cost of a publish\n  \
        cargo xtask sim backend          simulate the backend with injected faults (also: sim conversation)\n  \
        cargo xtask fuzz                 search for inputs that break a decoder\n  \
        cargo xtask doctor               check the installed tools\n\n\
        Missing tools (the wasm target, Node, npm packages) are installed automatically, from package registries only.\n\
        Downloads are stored in node_modules/ and target/. Progress goes to standard error."
)]
pub(crate) struct Arguments {
    /// The command to run.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Serve the worker, client and site locally. Rebuilds on changes and restarts a crashed runtime.
    Dev(DevArguments),
    /// Run the quick tests, all tests, or one layer.
    Test(TestArguments),
    /// Check formatting, types, lints, the API report and the documents.
    Lint,
    /// Build the worker, the client package and the site.
    Build(BuildArguments),
    /// Generate the documentation of sizes and error codes, and the API reference.
    Docs,
    /// Regenerate the Rust and TypeScript wire types after changing a .proto file.
    Proto,
    /// Build every npm package into one folder, with checksums. Publishes nothing.
    Release(release::Arguments),
    /// List every requirement with its tests. Fails if a requirement has none.
    Requirements(RequirementsArguments),
    /// Run a simulation with injected faults, reproducible from a seed.
    #[command(subcommand)]
    Sim(SimCommand),
    /// Run benchmarks against their baselines and update tests/bench/README.md.
    Bench(BenchArguments),
    /// Fuzz the decoders.
    Fuzz(FuzzArguments),
    /// Check the locked crates for security advisories. Needs cargo-deny and access to GitHub.
    Audit,
    /// List the installed tools and explain how to install any that are missing.
    Doctor,
}

/// The arguments of `cargo xtask dev`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    cargo xtask dev                            state is kept in target/state and survives restarts\n  \
    cargo xtask dev --fresh --port 0           a free port and a temporary, empty state\n  \
    cargo xtask dev --shards 4 --fresh         a new state with four topic shards\n\n\
    Native gRPC, gRPC-Web and the site are served on one port, over HTTP/1.1 and HTTP/2 without TLS.\n\
    Prints exactly one line on standard output, `ready http://127.0.0.1:PORT`, when it can serve requests.\n\
    Ctrl-C stops the server and its child processes.")]
pub(crate) struct DevArguments {
    /// The port on 127.0.0.1. 0 picks a free port, shown in the `ready` line.
    #[arg(long, default_value_t = 8787)]
    pub(crate) port: u16,
    /// The number of shards when starting from an empty state [default: from wrangler.toml, or 1].
    #[arg(long, value_name = "N")]
    pub(crate) shards: Option<u32>,
    /// The folder for Durable Object storage [default: target/state].
    #[arg(long, value_name = "DIR")]
    pub(crate) state: Option<PathBuf>,
    /// Start from an empty state in a temporary folder that is removed on exit.
    #[arg(long, conflicts_with = "state")]
    pub(crate) fresh: bool,
    /// Set a worker variable, overriding wrangler.toml. Repeatable.
    #[arg(long = "var", value_name = "NAME=VALUE")]
    pub(crate) variables: Vec<String>,
    /// Serve the existing build without building or watching for changes.
    #[arg(long)]
    pub(crate) no_build: bool,
    /// Build the worker with its test-only features, such as deliberate panics.
    #[arg(long)]
    pub(crate) test_build: bool,
    /// Serve release builds, which are smaller and faster but take minutes to rebuild after a Rust change.
    #[arg(long, conflicts_with = "no_build")]
    pub(crate) release: bool,
    /// Serve quick (debug) builds, unless release builds of the same sources exist. This is the default.
    #[arg(long, conflicts_with = "release")]
    debug: bool,
    /// Serve workerd without the gateway: HTTP/1.1 and gRPC-Web only, no native gRPC.
    #[arg(long)]
    pub(crate) direct: bool,
}

/// A layer of the test suite. Each layer is also listed in `.github/workflows/ci.yml`.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, ValueEnum)]
pub(crate) enum Layer {
    /// The tests of every crate, and a sample of the mutation tests.
    Unit,
    /// `npm test`: the tests next to the TypeScript sources and in tests/rules. They need no build.
    Rules,
    /// The built worker running in workerd, with its state on disk: tests/platform.
    Platform,
    /// Third-party gRPC-Web clients against the worker: tests/clients.
    Clients,
    /// Chromium, Firefox and WebKit against the worker: tests/browser.
    Browser,
    /// Endpoints in Node, Bun and Deno, the conclave-agent command, and MCP clients: tests/agents.
    Agents,
    /// XMTP's own SDK, connected through the example bridge: tests/xmtp.
    Xmtp,
    /// The quick start, deployment and upgrades, using the packed release without Rust: tests/release.
    Release,
}

/// Writes the layer's name, which is also its folder in `tests`.
impl fmt::Display for Layer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

/// The arguments of `cargo xtask test`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    cargo xtask test                                    the quick run: unit tests, some seeds, and the main paths\n  \
    cargo xtask test --all                              everything, on release builds\n  \
    cargo xtask test unit platform                      all tests of these two layers\n  \
    cargo xtask test browser --filter reload --debug    tests whose name contains `reload`, on quick builds\n\n\
    The last line is `N passed, N failed`. The browser layer needs Chromium, Firefox and WebKit, which xtask installs when run as root on Debian.")]
pub(crate) struct TestArguments {
    /// Run all tests of these layers, and no others.
    #[arg(value_enum)]
    pub(crate) layers: Vec<Layer>,
    /// Run every test, on release builds. Set CONCLAVE_TEST_SCALE=5 to run five times as many seeds.
    #[arg(long)]
    pub(crate) all: bool,
    /// Build what the tests need without running them.
    #[arg(long)]
    pub(crate) no_run: bool,
    /// Run only the tests whose name contains this text.
    #[arg(long, value_name = "TEXT")]
    pub(crate) filter: Option<String>,
    /// Use quick (debug) builds, as the default run does. Skips the size and wrangler tests.
    #[arg(long)]
    pub(crate) debug: bool,
}

/// A part of the project that `cargo xtask build` can build.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum Part {
    /// The Worker and its Durable Objects, for workerd and Cloudflare.
    Worker,
    /// The client, packed as target/npm/*.tgz.
    Client,
    /// The conclave-agent command, packed as target/npm-agent/*.tgz. Not built by default.
    Agent,
    /// The site, as static files in target/site.
    Site,
    /// The API reference, which the site serves at /reference/.
    Reference,
    /// The browser store with the shared store tests, in target/store-suite. Not built by default.
    StoreSuite,
}

/// The arguments of `cargo xtask build`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    cargo xtask build                  every part that is served\n  \
    cargo xtask build client           only the client, as an npm package\n\n\
    A part is rebuilt only if its inputs have changed.")]
pub(crate) struct BuildArguments {
    /// The parts to build [default: every part that `dev` serves].
    #[arg(value_enum)]
    pub(crate) parts: Vec<Part>,
    /// Build the worker with its test-only features.
    #[arg(long)]
    pub(crate) test_build: bool,
    /// Make quick (debug) builds, as `dev` does. They skip link-time optimisation and wasm-opt, so the output
    /// is larger and slower.
    #[arg(long)]
    pub(crate) debug: bool,
}

/// The arguments of `cargo xtask requirements`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    cargo xtask requirements                       every id, with its tests\n  \
    cargo xtask requirements CONV-D API-22         only ids with these prefixes\n  \
    cargo xtask requirements --missing             only ids without a test\n\n\
    A test claims an id by a comment directly above it: `// API-222, CONV-D01..D03`. tests/requirements.toml lists the\n\
    ids.")]
pub(crate) struct RequirementsArguments {
    /// List only ids with one of these prefixes.
    #[arg(value_name = "PREFIX")]
    pub(crate) prefixes: Vec<String>,
    /// List only ids that have no test.
    #[arg(long)]
    pub(crate) missing: bool,
}

/// The subcommands of `cargo xtask sim`.
#[derive(Debug, Subcommand)]
#[command(after_help = "Examples:\n  \
    cargo xtask sim backend                                 seeds that once failed, then seeds 1 to 2000\n  \
    cargo xtask sim backend --seeds 1..20000 --shards 16    more seeds, on 16 shards\n  \
    cargo xtask sim backend --replay 42                     replay one seed and print every event\n  \
    cargo xtask sim backend --bug pages-cached              plant a bug: it must be found\n  \
    cargo xtask sim mutants topics-not-locked               patch a bug into a copy of the code: it must be found\n  \
    cargo xtask sim conversation                            conversations of 2, 3, 4, 7 and 10, with Byzantine members\n  \
    cargo xtask sim conversation --members 7 --byzantine 2  seven members, two of them Byzantine\n  \
    cargo xtask sim conversation --members 4 --byzantine 2  beyond the fault threshold: honest members must still follow the rules\n\n\
    Stops at the first failing seed. Prints the violated invariant and the command to replay it.")]
pub(crate) enum SimCommand {
    /// Simulate the backend's Durable Objects, Workers and clients. `--help` lists the options.
    Backend(SimOptions),
    /// Simulate conversations with engines, their stores and one Router. `--help` lists the options.
    Conversation(SimOptions),
    /// Simulate publish latency when many shards share one Sequencer. `--help` lists the options.
    Load(SimOptions),
    /// Apply each patch in tests/sim/mutants to a copy of the sources, and check that its bug is detected.
    Mutants {
        /// Names of patches, or `backend` or `conversation` [default: all].
        names: Vec<String>,
    },
}

/// Options that the simulation parses itself.
#[derive(Args, Debug)]
#[command(disable_help_flag = true)]
pub(crate) struct SimOptions {
    /// Arguments to forward to the simulation.
    #[arg(allow_hyphen_values = true)]
    pub(crate) options: Vec<String>,
}

/// A group of benchmarks.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum Family {
    /// A page in Chromium: startup with a long history, catching up on missed posts, the cost of a post in a
    /// chat, and a first visit. Linux only.
    Browser,
    /// Endpoints in Node: CPU time and bytes per post, catching up on missed posts, broadcasts, and startup
    /// with a long history.
    Node,
    /// The time needed for posting and opening, in Chromium on a slow link. Set CONCLAVE_TIMELINE=1 to see
    /// every call.
    Trips,
    /// The cost of running an agent in a Durable Object as its conversations grow. Linux only.
    Objects,
    /// Backups, erasure, removing a photo's location, orders and records, at two sizes. Linux only.
    Features,
    /// The backend's cost per post over WebSockets and HTTP, and the first publish after an idle period.
    /// Linux only.
    Sockets,
    /// Storing envelopes.
    Publish,
    /// Reading pages of envelopes.
    Query,
    /// Delivering envelopes to streams.
    Streams,
    /// The backend against partyserver with SQLite: a cold isolate, an app with a login, publishing, reading
    /// and broadcasting. Linux only.
    Peer,
    /// Draining a long queue of push notifications, and the delay that this causes for others.
    Push,
    /// Publish latency during a reshard. Needs 8 GB of disk space.
    Growth,
}

/// The arguments of `cargo xtask bench`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    cargo xtask bench                        every family, written to tests/bench/README.md\n  \
    cargo xtask bench publish query          only these two\n  \
    cargo xtask bench publish --quick        a shorter run, printed only\n  \
    cargo xtask bench --against HEAD~3       this client and backend beside earlier ones\n\n\
    A time is compared with a baseline, in turns. It may miss its goal on a slow machine, so only counts have budgets.\n\
    Fails only if a count exceeds its budget, or if --against shows a slowdown.\n\
    With CONCLAVE_BENCH_PARTS, the results are only printed.")]
pub(crate) struct BenchArguments {
    /// The groups of benchmarks to run [default: all].
    #[arg(value_enum)]
    pub(crate) families: Vec<Family>,
    /// Do a short run and only print the results.
    #[arg(long)]
    pub(crate) quick: bool,
    /// Compare the client (in Chromium) and the backend with those of COMMIT, whose builds are cached in
    /// target/against. Only the families browser, sockets and peer can be compared.
    #[arg(long, value_name = "COMMIT")]
    pub(crate) against: Option<String>,
}

/// The arguments of `cargo xtask fuzz`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    cargo xtask fuzz                                        every decoder for a minute each\n  \
    cargo xtask fuzz publish_request --seconds 600          one decoder for ten minutes\n  \
    cargo xtask fuzz publish_request --replay FILE          replay one input\n  \
    cargo xtask fuzz --keep                                 add the inputs found so far to tests/fuzz/corpus\n\n\
    Fuzzing needs a C++ compiler, for libFuzzer. The ordinary tests replay tests/fuzz/corpus without one.")]
pub(crate) struct FuzzArguments {
    /// The targets to fuzz, named after the files in tests/fuzz/src/targets [default: all].
    #[arg(value_name = "TARGET")]
    pub(crate) targets: Vec<String>,
    /// How long each target runs, in seconds.
    #[arg(long, value_name = "N", default_value_t = 60)]
    pub(crate) seconds: u32,
    /// Run only this input.
    #[arg(long, value_name = "FILE", conflicts_with = "keep")]
    pub(crate) replay: Option<PathBuf>,
    /// Instead of fuzzing, add previously found inputs that increase coverage to the committed corpus.
    #[arg(long)]
    pub(crate) keep: bool,
}

/// Runs one command. Error messages tell the user how to fix the problem.
pub(crate) fn run(command: Command) -> anyhow::Result<ExitCode> {
    let workspace = Workspace::current();
    children::install_signal_handler()?;
    let has_passed = match command {
        Command::Dev(arguments) => dev::run(&workspace, arguments)?,
        Command::Build(arguments) => {
            let options = build::Options {
                test_build: arguments.test_build,
                debug: arguments.debug,
            };
            build::parts(
                &workspace,
                &Tools::install(&workspace)?,
                &arguments.parts,
                options,
            )?;
            if arguments.parts.is_empty() {
                gateway::build_for_dev(&workspace)?;
            }
            true
        }
        Command::Test(arguments) if arguments.all => {
            test::run(&workspace.without_incremental_cache(), &arguments)?
        }
        Command::Test(arguments) => test::run(&workspace, &arguments)?,
        Command::Lint => lint::run(&workspace).map(|()| true)?,
        Command::Docs => docs::run(&workspace).map(|()| true)?,
        Command::Proto => {
            let arguments = ["run", "--quiet", "--package", "conclave-proto-generate"];
            children::run("generating the wire types", workspace.cargo().args(arguments))?;
            let mut node = Tools::install(&workspace)?.node();
            node.arg("web-client/tools/wire_types.mjs");
            children::run("generating the client's wire types", &mut node)?;
            true
        }
        Command::Release(arguments) => release::run(&workspace, &arguments).map(|()| true)?,
        Command::Requirements(arguments) => {
            let mut node = Tools::install(&workspace)?.node();
            node.arg("xtask/scripts/requirements.mjs")
                .args(arguments.missing.then_some("--missing"))
                .args(&arguments.prefixes);
            children::run_for_status("the list of requirements", &mut node)?.success()
        }
        Command::Sim(arguments) => sim::run(&workspace, &arguments)?,
        Command::Bench(arguments) => bench::run(&workspace, &arguments)?,
        Command::Fuzz(arguments) => fuzz::run(&workspace, &arguments)?,
        Command::Audit => audit::run(&workspace)?,
        Command::Doctor => {
            doctor::run(&workspace);
            true
        }
    };
    Ok(if has_passed {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The documentation pages that operators copy commands and variables from.
    const PAGES: [&str; 8] = [
        "docs/releases.md",
        "docs/deploy.md",
        "docs/names.md",
        "docs/capacity.md",
        "docs/operations.md",
        "docs/backup.md",
        "docs/configuration.md",
        "README.md",
    ];

    #[test]
    fn every_xtask_command_in_the_operator_docs_parses() -> anyhow::Result<()> {
        let workspace = Workspace::current();
        let mut found = 0;
        for page in PAGES {
            let text = std::fs::read_to_string(workspace.path(page))?;
            for line in text.lines() {
                // A command ends at a backtick in prose, and at a comment or the line end in a code block.
                for rest in line.split("cargo xtask").skip(1) {
                    let command = rest.split(['`', '#', '&']).next().unwrap_or_default();
                    let words = std::iter::once("cargo xtask").chain(command.split_whitespace());
                    let parsed = Arguments::try_parse_from(words);
                    assert!(
                        parsed.is_ok(),
                        "{page}: `cargo xtask{command}`: {}",
                        parsed.unwrap_err()
                    );
                    found += 1;
                }
            }
        }
        assert!(found > 5, "the pages name commands");
        Ok(())
    }

    #[test]
    fn every_variable_in_the_operator_docs_is_listed_in_the_configuration_page() -> anyhow::Result<()> {
        let workspace = Workspace::current();
        let list = std::fs::read_to_string(workspace.path("docs/configuration.md"))?;
        let pages = PAGES.map(|page| std::fs::read_to_string(workspace.path(page)));
        let pages = pages.into_iter().collect::<Result<String, _>>()?;
        let is_of_name =
            |letter: char| letter.is_ascii_uppercase() || letter.is_ascii_digit() || letter == '_';
        for rest in pages.split("CONCLAVE_").skip(1) {
            let name = format!(
                "CONCLAVE_{}",
                rest.split(|letter| !is_of_name(letter))
                    .next()
                    .unwrap_or_default()
            );
            assert!(list.contains(&name), "{name} is not in docs/configuration.md");
        }
        Ok(())
    }
}
