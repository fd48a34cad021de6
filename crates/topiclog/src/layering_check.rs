//! Tests that the crate's modules stay layered and that no folder is part of an import cycle, which Rust's
//! visibility cannot express.
//!
//! The check reads paths, so it does not see method calls. A file may use what the `mod.rs` above it defines,
//! such as `Shard`, because that file wires its folder together.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    iter::Peekable,
    path::Path,
};

/// The top-level modules, from the lowest layer to the highest. Each may import only from lower layers.
const LAYERS: [&[&str]; 4] = [
    &["platform"],
    &["messages"],
    &["configuration"],
    &["objects", "worker"],
];

/// The path of a module or item, relative to the crate's root.
type ItemPath<'a> = Vec<&'a str>;

/// A path that a module mentions, in a `use` declaration or in other code.
struct Import<'a> {
    file: &'a str,
    module: ItemPath<'a>,
    target: ItemPath<'a>,
    /// The name under which a `use` declaration makes the target available in the module.
    name: Option<&'a str>,
}

/// Returns the module that `file` defines. By convention, `x_tests.rs` is the `tests` module of `x.rs`.
fn module_of(file: &str) -> ItemPath<'_> {
    let mut module: Vec<_> = file.trim_end_matches(".rs").split('/').collect();
    match module.pop().unwrap() {
        "mod" | "lib" => {}
        name => match name.strip_suffix("_tests") {
            Some(tested) => module.extend([tested, "tests"]),
            None => module.push(name),
        },
    }
    module
}

/// Splits code into words and single punctuation marks, skipping comment lines.
fn tokenize(code: &str) -> Vec<&str> {
    let is_mark = |c: char| !c.is_alphanumeric() && c != '_';
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    let pieces = lines.flat_map(|line| line.split_inclusive(is_mark));
    let split =
        pieces.flat_map(|piece| <[_; 2]>::from(piece.split_at(piece.trim_end_matches(is_mark).len())));
    split.filter(|token| !token.trim().is_empty()).collect()
}

/// Parses a path or a group of paths that continues `path`. Returns each full path with its imported name.
fn parse_tree<'a>(
    tokens: &mut Peekable<impl Iterator<Item = &'a str>>,
    mut path: ItemPath<'a>,
) -> Vec<(ItemPath<'a>, Option<&'a str>)> {
    while let Some(token) = tokens.next() {
        match token {
            "{" => {
                let mut group = Vec::new();
                while tokens.peek().is_some() && tokens.next_if_eq(&"}").is_none() {
                    group.extend(parse_tree(tokens, path.clone()));
                    tokens.next_if_eq(&",");
                }
                return group;
            }
            "crate" => path.clear(),
            "super" => path.truncate(path.len().saturating_sub(1)),
            "self" => {}
            name => path.push(name),
        }
        if tokens.next_if_eq(&":").and(tokens.next_if_eq(&":")).is_none() {
            break;
        }
    }
    let alias = tokens.next_if_eq(&"as").and_then(|_| tokens.next());
    let name = alias.or(path.last().copied());
    vec![(path, name)]
}

/// Returns the paths that `code` imports with `use`, and those that start with `crate` or `super`.
fn parse_imports<'a>(file: &'a str, module: &[&'a str], code: &'a str) -> Vec<Import<'a>> {
    let mut imports = Vec::new();
    let mut tokens = tokenize(code).into_iter().peekable();
    while tokens.peek().is_some() {
        let is_declaration = tokens.next_if_eq(&"use").is_some();
        if !is_declaration && !matches!(tokens.peek(), Some(&("crate" | "super"))) {
            tokens.next();
            continue;
        }
        for (target, name) in parse_tree(&mut tokens, module.to_vec()) {
            imports.push(Import {
                file,
                module: module.to_vec(),
                target,
                name: name.filter(|_| is_declaration),
            });
        }
    }
    imports
}

/// Returns the imports of all `sources`, following re-exports to the module that defines each target.
fn resolve_imports<'a>(sources: &[(&'a str, &'a str)]) -> Vec<Import<'a>> {
    let mut imports = Vec::new();
    for &(file, text) in sources {
        let module = module_of(file);
        let (shipped, tests) = text.split_once("\nmod tests {").unwrap_or((text, ""));
        imports.extend(parse_imports(file, &module, shipped));
        imports.extend(parse_imports(file, &[&module[..], &["tests"]].concat(), tests));
    }
    let reexports: BTreeMap<ItemPath, ItemPath> = imports
        .iter()
        .filter_map(|import| {
            Some((
                [&import.module[..], &[import.name?]].concat(),
                import.target.clone(),
            ))
        })
        .filter(|(alias, target)| !target.starts_with(alias))
        .collect();
    for Import { target, .. } in &mut imports {
        while let Some(length) = (1..=target.len()).find(|&length| reexports.contains_key(&target[..length]))
        {
            *target = [&reexports[&target[..length]], &target[length..]].concat();
        }
    }
    imports
}

fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.contains(&module))
}

/// Returns a description of how `import` breaks the order of `LAYERS`, if it does.
fn layer_violation(
    Import {
        file, module, target, ..
    }: &Import,
) -> Option<String> {
    let (&from, &to) = module.first().zip(target.first())?;
    if to == "*" {
        return Some(format!("{file} imports everything from the crate's root"));
    }
    (from != to && layer_of(to)? >= layer_of(from)?).then(|| format!("{file} imports `{to}`"))
}

/// Describes each import that leads from a folder to a sibling file or folder which in turn depends on it.
/// Files in the same folder may import each other, and tests may import any sibling.
fn cycle_violations(modules: &BTreeSet<ItemPath>, imports: &[Import]) -> BTreeSet<String> {
    let mut edges = BTreeSet::new();
    for Import { module, target, .. } in imports.iter().filter(|import| !import.module.contains(&"tests")) {
        let fork = module.iter().zip(target).position(|(from, to)| from != to);
        edges.extend(fork.map(|at| (&module[..=at], &target[..=at])));
    }
    let is_folder = |path: &[&str]| {
        let mut children = modules
            .iter()
            .filter_map(|module| module.strip_prefix(path)?.first());
        children.any(|child| *child != "tests")
    };
    let reaches = |start: &[&str], goal: &[&str]| {
        let mut visited = BTreeSet::new();
        let mut pending = vec![start];
        while let Some(next) = pending.pop() {
            if visited.insert(next) {
                pending.extend(edges.iter().filter(|(from, _)| *from == next).map(|(_, to)| *to));
            }
        }
        visited.contains(goal)
    };
    let cyclic = edges
        .iter()
        .filter(|(from, to)| is_folder(from) && reaches(to, from));
    cyclic
        .map(|(from, to)| format!("{} is in a cycle with {}", from.join("/"), to.join("/")))
        .collect()
}

/// Returns the violations in `sources`, which are pairs of a path relative to `src` and the file's text.
fn violations(sources: &[(&str, &str)]) -> Vec<String> {
    let modules: BTreeSet<_> = sources.iter().map(|(file, _)| module_of(file)).collect();
    let imports = resolve_imports(sources);
    let top_level = modules.iter().filter_map(|module| module.first());
    let unlisted = top_level.filter(|name| layer_of(name).is_none());
    unlisted
        .map(|name| format!("`{name}` is not in LAYERS"))
        .chain(imports.iter().filter_map(layer_violation))
        .chain(cycle_violations(&modules, &imports))
        .collect()
}

/// Recursively appends the path and text of every Rust file under `folder`, except this one, to `sources`.
fn read_sources(root: &Path, folder: &str, sources: &mut Vec<(String, String)>) {
    for entry in fs::read_dir(root.join(folder)).unwrap() {
        let file = format!("{folder}{}", entry.unwrap().file_name().display());
        let path = root.join(&file);
        if path.is_dir() {
            read_sources(root, &format!("{file}/"), sources);
        } else if file.ends_with(".rs") && file != "layering_check.rs" {
            sources.push((file, fs::read_to_string(path).unwrap()));
        }
    }
}

#[test]
fn source_files_have_no_layering_violations_or_folder_cycles() {
    let mut files = Vec::new();
    read_sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), "", &mut files);
    let sources: Vec<_> = files.iter().map(|(file, text)| (&file[..], &text[..])).collect();
    for name in LAYERS.concat() {
        assert!(
            sources.iter().any(|(file, _)| module_of(file) == [name]),
            "{name}"
        );
    }
    assert_eq!(violations(&sources), [""; 0]);
}

#[test]
fn the_layering_check_detects_each_way_of_importing_a_forbidden_module() {
    let root = ("lib.rs", "pub use objects::{shard::Shard, Epoch as Renamed};");
    for text in [
        "use crate::objects::shard::Shard;",
        "use crate::{\n    messages::{self, routing},\n    objects::{self as other},\n};",
        "use super::super::super::objects;",
        "use super::{super::super::{objects}, Backend};",
        "fn open() { crate::objects::open(); }",
        "use crate::Shard;",
        "use crate::{platform::Platform, Renamed};",
        "fn open() { super::super::super::Shard::open(); }",
        "\nmod tests {\n    use super::super::super::super::objects;\n}",
    ] {
        let found = violations(&[root, ("worker/rpc/query.rs", text)]);
        assert_eq!(found, ["worker/rpc/query.rs imports `objects`"], "{text}");
    }
}

#[test]
fn the_layering_check_detects_each_forbidden_direction() {
    for (file, text) in [
        ("objects/mod.rs", "use super::worker::Backend;"),
        ("objects/shard/queue_tests.rs", "use crate::worker::Backend;"),
        ("messages/routing.rs", "use crate::worker::Backend;"),
        ("messages/routing.rs", "use crate::objects::Shard;"),
        ("messages/routing.rs", "use crate::configuration::Configuration;"),
        ("configuration/mod.rs", "use crate::objects::Shard;"),
        ("platform.rs", "use super::messages::routing;"),
        ("worker/mod.rs", "use crate::*;"),
        ("unlisted.rs", ""),
    ] {
        assert_eq!(violations(&[(file, text)]).len(), 1, "{file}: {text}");
    }
}

#[test]
fn the_layering_check_detects_cycles_through_a_folder() {
    let found = |text| {
        violations(&[
            ("objects/mod.rs", "pub(crate) use host::Host;"),
            ("objects/host/backup.rs", "use crate::objects::migration;"),
            ("objects/migration.rs", text),
            ("objects/record.rs", "use super::{host::Host, migration};"),
            ("objects/clock.rs", "use super::migration;"),
        ])
    };
    for text in [
        "use super::host::backup;",
        "use super::record;",
        "use super::Host;",
    ] {
        let expected = ["objects/host is in a cycle with objects/migration"];
        assert_eq!(found(text), expected, "{text}");
    }
    for text in [
        "use super::clock;",
        "// See super::host.",
        "\nmod tests { use crate::objects::host; }",
    ] {
        assert_eq!(found(text), [""; 0], "{text}");
    }
}
