# Publishes the tag's version to npm and PyPI, with provenance. docs/releases.md says what must be set up first.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  # This job runs the code of many dependencies, so it has no right to publish. It uses no cache that a pull request could fill.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Compare the tag and the repository with Cargo.toml
        run: |
          for line in "version = \"${GITHUB_REF_NAME#v}\"" "repository = \"$GITHUB_SERVER_URL/$GITHUB_REPOSITORY\""; do
            grep -qxF "$line" Cargo.toml || { echo "::error::Cargo.toml must have the line: $line"; exit 1; }
          done
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          package-manager-cache: false
      - run: chown -R root:root . && HOME=/root cargo xtask release --for-npm
      - uses: actions/upload-artifact@v6
        with:
          name: packages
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
      - uses: actions/download-artifact@v7
        with:
          name: packages
      - run: sha256sum --check SHA256SUMS
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          registry-url: https://registry.npmjs.org
          package-manager-cache: false
      # The command goes last, because it depends on the gateway. A second run skips what the first one has published.
      - name: Publish
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          version="${GITHUB_REF_NAME#v}"
          for archive in ./conclave-*-"$version".tgz "./conclave-$version.tgz"; do
            name="$(tar -xzOf "$archive" package/package.json | jq -r .name)"
            if [ "$(npm view "$name@$version" version 2>/dev/null)" = "$version" ]; then
              echo "::warning::$name $version is already on npm"
            else
              npm publish "$archive" --provenance --access public
            fi
          done

  pypi:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: packages
      - run: sha256sum --check SHA256SUMS && mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          attestations: true
