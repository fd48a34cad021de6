name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # At night and before a release, the same tests run five times the seeds (decision 0044).
  CONCLAVE_TEST_SCALE: ${{ (github.event_name == 'schedule' || github.ref_type == 'tag') && 5 || 1 }}

jobs:
  workflows:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - &checkout
        uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: docker://rhysd/actionlint:1.7.12@sha256:b1934ee5f1c509618f2508e6eb47ee0d3520686341fec936f3b79331f9315667

  # The other jobs test release builds. Only this one makes the builds that a newcomer gets first.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # As root on Debian, xtask installs the three browsers and Python. Ubuntu has Chromium and Firefox only as snaps.
    container: &debian
      image: rust:1.95.0-bookworm@sha256:6258907abe69656e41cd992e0b705cdcfabcbbe3db374f92ed2d47121282d4a1
      # Tests kill processes and wait until they are gone, which needs an init process. Browsers need shared memory.
      # The tests of limits open many connections. With IPv6, a server on `localhost` may not listen on 127.0.0.1.
      options: --init --shm-size=2g --ulimit nofile=65536 --sysctl net.ipv6.conf.all.disable_ipv6=1
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      - &make-room
        name: Make room for the builds
        run: find /unused -mindepth 2 -delete
      - *checkout
      # The runner's user owns the checkout and the home folder. Git and Firefox refuse another user's folders.
      - &own-checkout
        run: chown -R root:root .
      - &node
        uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 24
          package-manager-cache: false
      - run: HOME=/root cargo xtask test

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: *debian
    # Nobody edits these clones, so cargo's incremental cache would only cost time.
    env: &no-incremental-cache
      CARGO_PROFILE_DEV_INCREMENTAL: "false"
    steps:
      - *make-room
      - *checkout
      - *own-checkout
      - *node
      - run: HOME=/root cargo xtask test --all --no-run
      # Cargo compares the times of sources and builds, so both travel together. An artifact keeps neither those times,
      # nor links, nor the right to run a file, but tar does.
      - run: tar --create --format=posix --exclude=./node_modules --file /tmp/checkout.tar .
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: built-checkout
          path: /tmp/checkout.tar
          compression-level: 1
          retention-days: 1
          overwrite: true

  # Together these are what `.ci/run` runs.
  check:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        command:
          - lint
          - test --all unit
          - test --all rules platform
          - test --all clients xmtp
          - test --all browser
          - test --all agents
          - test --all release
    container: *debian
    env: *no-incremental-cache
    steps:
      - *make-room
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: built-checkout
          path: /tmp
      - run: tar --extract --file /tmp/checkout.tar && rm /tmp/checkout.tar
      - *node
      # Without nextest, xtask runs one test program after the other, which takes longer.
      - name: Install nextest, and download another implementation's records
        if: contains(matrix.command, 'unit')
        run: |
          curl -fsSL --retry 3 https://get.nexte.st/0.9.143/linux | tar -xz -C /usr/local/bin
          records="$(.ci/public-records)"
          echo "CONCLAVE_PUBLIC_RECORDS=$records" >> "$GITHUB_ENV"
      - run: HOME=/root cargo xtask ${{ matrix.command }}
