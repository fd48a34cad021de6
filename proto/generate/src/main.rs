//! `cargo xtask proto`: writes the wire types, the RPC descriptions and the descriptor set into
//! `proto/src/generated`.
//!
//! Those files are committed, so that no build has to compile a protobuf compiler first. A test keeps them
//! current. `web-client/tools/wire_types.mjs` then generates the client's types from the descriptor set.

use std::{fmt::Write as _, path::Path};

use fs_err as fs;

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const GENERATED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../src/generated");

const FILES: &[&str] = &[
    "xmtp/backend/v1/envelope.proto",
    "xmtp/backend/v1/publish.proto",
    "xmtp/backend/v1/query.proto",
    "xmtp/backend/v1/subscription.proto",
    "xmtp/backend/v1/identity.proto",
    "xmtp/backend/v1/configuration.proto",
    "xmtp/backend/v1/notification.proto",
    "xmtp/identity/credential.proto",
    "grpc/health/v1/health.proto",
    "google/rpc/status.proto",
    "google/rpc/error_details.proto",
    "conclave/registry/v1/registry.proto",
    "conclave/router/v1/router.proto",
    "conclave/push/v1/push.proto",
    "conclave/operator/v1/operator.proto",
    "conclave/internal/v1/archive.proto",
    "conclave/internal/v1/backup.proto",
    "conclave/internal/v1/internal.proto",
    "conclave/internal/v1/registry.proto",
];

/// Writes one zero-sized type per RPC that implements `crate::Rpc`, grouped in a module per service.
struct RpcTypes;

impl prost_build::ServiceGenerator for RpcTypes {
    fn generate(&mut self, service: prost_build::Service, buffer: &mut String) {
        let module = to_snake(&service.name);
        writeln!(
            buffer,
            "/// The RPCs of `{}.{}`.\npub mod {module} {{",
            service.package, service.proto_name
        )
        .expect("writing to a string");
        for method in service.methods {
            let kind = match (method.client_streaming, method.server_streaming) {
                (false, false) => "Unary",
                (false, true) => "ServerStream",
                (true, true) => "BidirectionalStream",
                (true, false) => "ClientStream",
            };
            writeln!(
                buffer,
                "    /// `/{package}.{service}/{name}`\n    #[derive(Clone, Copy, Debug)]\n    pub struct {name};\n    \
                 impl crate::Rpc for {name} {{\n        const PATH: &'static str = \"/{package}.{service}/{name}\";\n        \
                 const KIND: crate::RpcKind = crate::RpcKind::{kind};\n        type Request = super::{input};\n        \
                 type Response = super::{output};\n    }}",
                package = service.package,
                service = service.proto_name,
                name = method.proto_name,
                input = method.input_type,
                output = method.output_type,
            )
            .expect("writing to a string");
        }
        buffer.push_str("}\n");
    }
}

fn to_snake(name: &str) -> String {
    let mut out = String::new();
    for (index, letter) in name.chars().enumerate() {
        if letter.is_uppercase() && index > 0 {
            out.push('_');
        }
        out.extend(letter.to_lowercase());
    }
    out
}

fn generate(folder: &Path) -> anyhow::Result<()> {
    let descriptors = protox::compile(FILES, [SOURCES])?;
    fs::write(
        folder.join("descriptors.binpb"),
        prost::Message::encode_to_vec(&descriptors),
    )?;
    prost_build::Config::new()
        .bytes(["."])
        .service_generator(Box::new(RpcTypes))
        .out_dir(folder)
        .include_file("_all.rs")
        .compile_fds(descriptors)?;
    Ok(())
}

fn main() -> anyhow::Result<()> {
    generate(Path::new(GENERATED))
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, ffi::OsString};

    use super::*;

    fn files(folder: &Path) -> anyhow::Result<BTreeMap<OsString, Vec<u8>>> {
        let read = |entry: fs::DirEntry| Ok((entry.file_name(), fs::read(entry.path())?));
        fs::read_dir(folder)?.map(|entry| read(entry?)).collect()
    }

    #[test]
    fn the_committed_generated_code_is_up_to_date_with_the_proto_files() -> anyhow::Result<()> {
        let current = tempfile::tempdir()?;
        generate(current.path())?;
        let is_current = files(current.path())? == files(Path::new(GENERATED))?;
        assert!(is_current, "a .proto file changed: run `cargo xtask proto`");
        Ok(())
    }
}
