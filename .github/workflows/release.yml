# Publishes the tag's version to npm, with provenance. npm trusts this workflow, so it needs no secret.
# docs/releases.md says what must be set up first.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  # This job runs the code of many dependencies, so it has no right to publish. No job uses a cache, which a test could fill.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: rust:1.95.0-bookworm@sha256:6258907abe69656e41cd992e0b705cdcfabcbbe3db374f92ed2d47121282d4a1
    # Any job of this run can delete an artifact and upload another with its name. No job can change these outputs.
    outputs:
      artifact-id: ${{ steps.upload.outputs.artifact-id }}
      digest: ${{ steps.digest.outputs.digest }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - name: Compare the tag and the repository with Cargo.toml
        run: |
          for line in "version = \"${GITHUB_REF_NAME#v}\"" "repository = \"$GITHUB_SERVER_URL/$GITHUB_REPOSITORY\""; do
            grep -qxF "$line" Cargo.toml || { echo "::error::Cargo.toml must have the line: $line"; exit 1; }
          done
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 24
          package-manager-cache: false
      - run: chown -R root:root . && HOME=/root cargo xtask release --for-npm
      - id: digest
        working-directory: target/packages
        run: echo "digest=$(sha256sum -- * | LC_ALL=C sort | sha256sum)" >> "$GITHUB_OUTPUT"
      - id: upload
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          # Each attempt has its own name, so that none needs to overwrite an artifact.
          name: packages-${{ github.run_attempt }}
          path: target/packages
          if-no-files-found: error

  npm:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          artifact-ids: ${{ needs.build.outputs.artifact-id }}
      - name: Compare the files with the build's
        env:
          DIGEST: ${{ needs.build.outputs.digest }}
        run: test "$(sha256sum -- * | LC_ALL=C sort | sha256sum)" = "$DIGEST"
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 24
          package-manager-cache: false
      # The command goes last, because it depends on the gateway. A second attempt skips the archives that the first has
      # published. It stops at any other archive with that version, so that a release never mixes two builds.
      - name: Publish
        run: |
          version="${GITHUB_REF_NAME#v}"
          for archive in ./conclave-*-"$version".tgz "./conclave-$version.tgz"; do
            name="$(tar -xzOf "$archive" package/package.json | node -p 'JSON.parse(fs.readFileSync(0)).name')"
            published="$(npm view "$name@$version" dist.shasum 2>/dev/null || true)"
            if [ -z "$published" ]; then
              npm publish "$archive" --provenance --access public
            elif echo "$published  $archive" | shasum --check --status; then
              echo "$name $version is already on npm"
            else
              echo "::error::npm has $name $version from another build. Release a new version."
              exit 1
            fi
          done
