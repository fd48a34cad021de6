//! Patches the JavaScript glue that wasm-bindgen generates. The Worker's glue is changed to pass each new
//! instance's exports to `guardExports` in edge/js/wasm_instance.js, and the client's glue to support
//! multiple instances.
//!
//! wasm-bindgen has no hook for either. Its version is pinned, and the build fails if the generated code
//! changes.

use std::collections::HashSet;

use anyhow::bail;

/// The two statements to patch: one runs for the first WebAssembly instance, and the other whenever the
/// instance is replaced.
const EXPORT_PATCHES: [(&str, &str); 2] = [
    (
        "wasm = instance.exports;",
        "wasm = guardExports(instance.exports);",
    ),
    (
        "wasm = wasmInstance.exports;",
        "wasm = guardExports(wasmInstance.exports);",
    ),
];

/// Patches the glue to use `clearTimeout`, `guardExports` and `queueMicrotask` from the module `guard`, a
/// path relative to the glue. Fails on unexpected glue code.
pub(super) fn add_instance_guard(glue: &str, guard: &str) -> anyhow::Result<String> {
    let mut watched =
        format!("import {{ clearTimeout, guardExports, queueMicrotask }} from \"{guard}\";\n{glue}");
    for (plain, guarded) in EXPORT_PATCHES {
        if watched.matches(plain).count() != 1 {
            bail!(
                "the wasm-bindgen glue does not contain `{plain}` exactly once: adapt xtask/src/build/glue.rs"
            );
        }
        watched = watched.replace(plain, guarded);
    }
    Ok(watched)
}

/// Removes duplicate modules from the glue's import object.
///
/// wasm-bindgen writes one entry, such as `"./outgoing_connections.js": import1,`, for each function that the
/// WebAssembly module imports directly. Each entry refers to the whole JavaScript module, so the first is
/// enough.
pub(super) fn without_repeated_modules(glue: &str) -> String {
    let mut seen = HashSet::new();
    glue.split_inclusive('\n')
        .filter(|line| {
            line.trim()
                .split_once(".js\": import")
                .is_none_or(|(module, _)| seen.insert(module))
        })
        .collect()
}

/// The last statement of the glue.
const INIT_EXPORTS: &str = "export { initSync, __wbg_init as default };";

/// Returns the TypeScript declaration of the function that [`wrap_in_factory`] adds to the glue called
/// `name`.
pub(super) fn factory_declaration(name: &str) -> String {
    format!(
        "\n/** Makes the glue for another instance. */\n\
         export function createGlue(): Omit<typeof import(\"./{name}.js\"), \"createGlue\">;\n"
    )
}

/// Wraps the glue in a factory function, `createGlue`, because the glue keeps its single instance in
/// module-level variables. The original exports remain available and are bound to the result of the first
/// call. Fails on unexpected glue code.
pub(super) fn wrap_in_factory(glue: &str) -> anyhow::Result<String> {
    let Some(glue) = glue.trim_end().strip_suffix(INIT_EXPORTS) else {
        bail!("the wasm-bindgen glue does not end with `{INIT_EXPORTS}`: adapt xtask/src/build/glue.rs");
    };
    let mut body = String::new();
    let mut names = vec!["initSync"];
    for line in glue.split_inclusive('\n') {
        match line.split([' ', '(']).collect::<Vec<_>>()[..] {
            ["export", "class" | "function", name, ..] => names.push(name),
            ["export" | "import", ..] => bail!(
                "a function cannot contain `{}` of the wasm-bindgen glue: adapt xtask/src/build/glue.rs",
                line.trim_end()
            ),
            _ => {}
        }
        body.push_str(line.strip_prefix("export ").unwrap_or(line));
    }
    let names = names.join(", ");
    Ok(format!(
        "export function createGlue() {{\n{body}return {{ {names}, default: __wbg_init }};\n}}\n\
         const first = createGlue();\n\
         export const {{ {names} }} = first;\n\
         export default first.default;\n"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrap_in_factory_moves_the_glue_into_a_function_that_returns_its_exports() -> anyhow::Result<()> {
        let glue = format!("export class A {{}}\nexport function b(c) {{}}\nlet wasm;\n{INIT_EXPORTS}\n");
        assert_eq!(
            wrap_in_factory(&glue)?,
            "export function createGlue() {\nclass A {}\nfunction b(c) {}\nlet wasm;\n\
             return { initSync, A, b, default: __wbg_init };\n}\nconst first = createGlue();\n\
             export const { initSync, A, b } = first;\nexport default first.default;\n"
        );
        Ok(())
    }

    #[test]
    fn wrap_in_factory_rejects_unexpected_glue_code() {
        assert!(wrap_in_factory("export class A {}\n").is_err());
        assert!(wrap_in_factory(&format!("import a from 'a';\n{INIT_EXPORTS}")).is_err());
        assert!(wrap_in_factory(&format!("export const a = 1;\n{INIT_EXPORTS}")).is_err());
    }

    #[test]
    fn without_repeated_modules_removes_duplicate_import_entries() {
        let once = "{\n{\n  \"./a.js\": import1,\n  \"./b.js\": import2,\n";
        assert_eq!(
            without_repeated_modules(&format!("{once}  \"./a.js\": import3,\n")),
            once
        );
    }

    #[test]
    fn add_instance_guard_patches_both_assignments_of_the_exports() -> anyhow::Result<()> {
        let watched = add_instance_guard(
            "a\nwasm = instance.exports;\nwasm = wasmInstance.exports;\n",
            "./wasm_instance.js",
        )?;
        assert_eq!(
            watched,
            "import { clearTimeout, guardExports, queueMicrotask } from \"./wasm_instance.js\";\na\n\
             wasm = guardExports(instance.exports);\n\
             wasm = guardExports(wasmInstance.exports);\n"
        );
        Ok(())
    }

    #[test]
    fn add_instance_guard_fails_if_either_assignment_is_missing() {
        assert!(add_instance_guard("wasm = instance.exports;", "./wasm_instance.js").is_err());
        assert!(add_instance_guard("wasm = wasmInstance.exports;", "./wasm_instance.js").is_err());
    }
}
