//! Parses the parts of `wrangler.toml` that a local runtime needs.
//!
//! Cloudflare, `wrangler dev` and `cargo xtask dev` share this file. An unknown key is an error, because ignoring it
//! could make the local worker behave differently.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use serde::Deserialize;
use toml::{Table, Value};

/// Keys for building, deploying or monitoring, which a local runtime ignores.
const OF_NO_CONCERN: &[&str] = &[
    "$schema",
    "account_id",
    "base_dir",
    "build",
    "dev",
    "env",
    "find_additional_modules",
    "keep_vars",
    "limits",
    "logpush",
    "minify",
    "no_bundle",
    "observability",
    "placement",
    "preserve_file_names",
    "preview_urls",
    // workerd has no R2. Without the binding, old bodies go to archive objects.
    "r2_buckets",
    "ratelimits",
    "route",
    "routes",
    "rules",
    "send_metrics",
    "tail_consumers",
    "upload_source_maps",
    "workers_dev",
];

/// The keys of `wrangler.toml` that a local runtime needs.
#[derive(Deserialize)]
struct WranglerFile {
    name: String,
    main: PathBuf,
    compatibility_date: String,
    #[serde(default)]
    compatibility_flags: Vec<String>,
    #[serde(default)]
    vars: Table,
    #[serde(default)]
    durable_objects: DurableObjects,
    #[serde(default)]
    migrations: Vec<Migration>,
    assets: Option<Assets>,
    #[serde(flatten)]
    others: Table,
}

#[derive(Default, Deserialize)]
struct DurableObjects {
    bindings: Vec<ObjectBinding>,
}

#[derive(Deserialize)]
struct Migration {
    #[serde(default)]
    new_sqlite_classes: Vec<String>,
    #[serde(flatten)]
    others: Table,
}

/// A deployment of the worker.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Deployment {
    /// The worker's name, which is part of its objects' storage path.
    pub(crate) name: String,
    /// The entry module, relative to the root of the checkout.
    pub(crate) main: PathBuf,
    /// The date that selects the runtime's behaviour.
    pub(crate) compatibility_date: String,
    /// Runtime features that override the date's defaults.
    pub(crate) compatibility_flags: Vec<String>,
    /// Variables, in the order of their names.
    pub(crate) variables: Vec<(String, Variable)>,
    /// Object namespaces.
    pub(crate) objects: Vec<ObjectBinding>,
    /// The static files, if there are any.
    pub(crate) assets: Option<Assets>,
}

/// The value of a worker variable.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Variable {
    /// A string.
    Text(String),
    /// Anything else, as JSON.
    Json(String),
    /// Read from the runtime's environment variable of the same name.
    FromEnvironment,
}

impl Variable {
    /// Returns the value as the worker reads it, or `None` for a list or an object.
    pub(crate) fn as_text(&self) -> Option<&str> {
        match self {
            Self::Json(json) if json.starts_with(['[', '{']) => None,
            // The value is known only at run time.
            Self::FromEnvironment => None,
            Self::Text(text) | Self::Json(text) => Some(text),
        }
    }
}

/// A binding to a class of objects. One with a `script_name` is refused: another script cannot run here.
#[derive(Clone, Debug, Eq, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ObjectBinding {
    /// The name in the worker's environment.
    pub(crate) name: String,
    /// The exported class.
    #[serde(rename = "class_name")]
    pub(crate) class: String,
    /// Whether its storage is SQLite.
    #[serde(skip)]
    pub(crate) sqlite: bool,
}

/// The static files.
#[derive(Clone, Debug, Eq, PartialEq, Deserialize)]
pub(crate) struct Assets {
    /// The folder, relative to the root of the checkout.
    pub(crate) directory: PathBuf,
    /// The name in the worker's environment, if the worker asks for files itself.
    pub(crate) binding: Option<String>,
}

impl Deployment {
    /// Reads a `wrangler.toml` from disk. Fails as [`Self::read`] does.
    pub(crate) fn load(file: &Path) -> anyhow::Result<Self> {
        Self::read(&fs_err::read_to_string(file)?).with_context(|| format!("reading {}", file.display()))
    }

    /// Parses a `wrangler.toml`. Fails on invalid TOML, or on a missing or unknown key, which the error names.
    pub(crate) fn read(text: &str) -> anyhow::Result<Self> {
        let file: WranglerFile = toml::from_str(text)?;
        let mut others = file.others.keys();
        if let Some(key) = others.find(|key| !OF_NO_CONCERN.contains(&key.as_str())) {
            bail!(
                "`{key}` is not supported by `cargo xtask dev`: add support in xtask/src/dev/deployment.rs, or remove the key"
            );
        }
        let mut objects = file.durable_objects.bindings;
        for migration in file.migrations {
            for key in ["renamed_classes", "transferred_classes", "deleted_classes"] {
                ensure!(
                    !migration.others.contains_key(key),
                    "a migration has `{key}`, which `cargo xtask dev` cannot carry out"
                );
            }
            for object in &mut objects {
                object.sqlite |= migration.new_sqlite_classes.contains(&object.class);
            }
        }
        Ok(Self {
            name: file.name,
            main: file.main,
            compatibility_date: file.compatibility_date,
            compatibility_flags: file.compatibility_flags,
            variables: file.vars.into_iter().map(variable).collect::<Result<_, _>>()?,
            objects,
            assets: file.assets,
        })
    }

    /// Sets or replaces a variable.
    pub(crate) fn set(&mut self, name: &str, value: Variable) {
        self.variables.retain(|(other, _)| other != name);
        self.variables.push((name.to_owned(), value));
    }
}

fn variable((name, value): (String, Value)) -> anyhow::Result<(String, Variable)> {
    ensure!(!has_date(&value), "write the date in vars.{name} as a string");
    Ok(match value {
        Value::String(text) => (name, Variable::Text(text)),
        other => (name, Variable::Json(serde_json::to_string(&other)?)),
    })
}

/// JSON has no dates.
fn has_date(value: &Value) -> bool {
    match value {
        Value::Array(values) => values.iter().any(has_date),
        Value::Table(table) => table.values().any(has_date),
        other => other.is_datetime(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_no_text_to_the_worker_and_a_number_is() {
        let json = |json: &str| Variable::Json(json.to_owned());
        assert_eq!(json("7").as_text(), Some("7"));
        assert_eq!(json("true").as_text(), Some("true"));
        assert_eq!(Variable::Text("[1]".to_owned()).as_text(), Some("[1]"));
        assert_eq!(json(r#"[{"kid":"a"}]"#).as_text(), None);
        assert_eq!(json("{}").as_text(), None);
    }

    const WHOLE: &str = r#"
        name = "conclave"
        main = "target/worker/entry.js"
        compatibility_date = "2026-11-01"
        compatibility_flags = ["nodejs_compat"]
        workers_dev = true
        [vars]
        SHARDS = "4"
        LIMITS = { page = 1000, strict = true }
        [[durable_objects.bindings]]
        name = "SHARD"
        class_name = "Shard"
        [[durable_objects.bindings]]
        name = "OLD"
        class_name = "Old"
        [[migrations]]
        tag = "v1"
        new_sqlite_classes = ["Shard"]
        new_classes = ["Old"]
        [assets]
        directory = "./target/site"
        binding = "ASSETS"
        run_worker_first = true
    "#;

    #[test]
    fn a_whole_file_is_read() -> anyhow::Result<()> {
        let mut deployment = Deployment::read(WHOLE)?;
        assert_eq!(deployment.name, "conclave");
        assert_eq!(deployment.compatibility_flags, ["nodejs_compat"]);
        assert_eq!(
            deployment.objects,
            [
                ObjectBinding {
                    name: "SHARD".to_owned(),
                    class: "Shard".to_owned(),
                    sqlite: true
                },
                ObjectBinding {
                    name: "OLD".to_owned(),
                    class: "Old".to_owned(),
                    sqlite: false
                },
            ]
        );
        assert!(
            deployment
                .variables
                .contains(&("SHARDS".to_owned(), Variable::Text("4".to_owned())))
        );
        assert!(deployment.variables.contains(&(
            "LIMITS".to_owned(),
            Variable::Json(r#"{"page":1000,"strict":true}"#.to_owned())
        )));
        assert_eq!(
            deployment.assets,
            Some(Assets {
                directory: "./target/site".into(),
                binding: Some("ASSETS".to_owned())
            })
        );
        deployment.set("SHARDS", Variable::Text("1".to_owned()));
        assert_eq!(
            deployment
                .variables
                .iter()
                .filter(|(name, _)| name == "SHARDS")
                .count(),
            1
        );
        Ok(())
    }

    #[test]
    fn a_key_that_would_change_what_the_worker_sees_is_refused_by_name() {
        let error =
            Deployment::read(&format!("kv_namespaces = []\n{WHOLE}")).expect_err("an unknown binding");
        assert!(error.to_string().contains("`kv_namespaces`"), "{error}");
    }

    #[test]
    fn a_missing_key_is_named() {
        let error = Deployment::read("name = \"x\"\nmain = \"y\"").expect_err("no date");
        assert!(
            error.to_string().contains("missing field `compatibility_date`"),
            "{error}"
        );
    }

    #[test]
    fn a_migration_that_moves_storage_is_refused() {
        let text = format!("{WHOLE}\n[[migrations]]\ntag = \"v2\"\ndeleted_classes = [\"Shard\"]");
        let error = Deployment::read(&text).expect_err("a deletion");
        assert!(error.to_string().contains("deleted_classes"), "{error}");
    }
}
