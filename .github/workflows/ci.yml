name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  workflows:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: docker://rhysd/actionlint:1.7.12

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # As root on Debian, xtask installs the three browsers and Python. Ubuntu has Chromium and Firefox only as snaps.
    container:
      image: rust:1.95-bookworm
      # Tests kill processes and wait until they are gone, which needs an init process. Browsers need shared memory.
      options: --init --shm-size=2g
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      - name: Make room for the builds
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          package-manager-cache: false
      # The runner's user owns the checkout and the home folder. Git and Firefox refuse another user's folders.
      - run: chown -R root:root . && HOME=/root .ci/run
