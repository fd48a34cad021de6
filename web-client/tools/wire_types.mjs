// The second step of `cargo xtask proto`: generates the client's wire types with protoc-gen-es.
//
// The first step has compiled the .proto files into a descriptor set, so this needs no protobuf compiler.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  CodeGeneratorRequestSchema,
  CodeGeneratorResponseSchema,
  FileDescriptorSetSchema,
} from "@bufbuild/protobuf/wkt";

const DESCRIPTORS = new URL("../../proto/src/generated/descriptors.binpb", import.meta.url);
const PLUGIN = fileURLToPath(import.meta.resolve("@bufbuild/protoc-gen-es/bin/protoc-gen-es"));
export const FOLDER = fileURLToPath(new URL("../ts/backend/transport/generated", import.meta.url));

/** The folders of `proto/` whose messages the client sends or reads. */
const USED_FOLDERS = /^(xmtp\/(backend|identity\/associations|mls)|conclave\/(push|registry|router)|google\/rpc)\//;

/** Returns the text of each generated file, by its path in {@link FOLDER}. */
export function generate() {
  const { file: protoFile } = fromBinary(FileDescriptorSetSchema, fs.readFileSync(DESCRIPTORS));
  const request = create(CodeGeneratorRequestSchema, {
    protoFile,
    fileToGenerate: protoFile.map(({ name }) => name).filter((name) => USED_FOLDERS.test(name)),
    // Generate only erasable syntax, because the tests run the TypeScript sources directly in Node, which does not
    // support `enum`.
    parameter: "target=ts,import_extension=js,erasable_syntax=true,elide_plugin_version=true",
  });
  const input = toBinary(CodeGeneratorRequestSchema, request);
  const { error, file } = fromBinary(CodeGeneratorResponseSchema, execFileSync(process.execPath, [PLUGIN], { input }));
  if (error !== "") throw new Error(error);
  return new Map(file.map(({ name, content }) => [name, content]));
}

if (process.argv[1] === import.meta.filename) {
  const files = generate();
  fs.rmSync(FOLDER, { recursive: true, force: true });
  for (const [name, text] of files) {
    const file = path.join(FOLDER, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
  }
}
