# Generates the XMTP Backend API's messages and services from the repository's .proto files.
version: v2
inputs:
  - directory: ../../proto
    paths: [../../proto/xmtp]
plugins:
  - local: protoc-gen-es
    out: gen
    opt: import_extension=js
