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

jobs:
  workflows:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: docker://rhysd/actionlint:1.7.12@sha256:b1934ee5f1c509618f2508e6eb47ee0d3520686341fec936f3b79331f9315667

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        # `.ci/run` tests release builds. Only the quick run makes the builds that a newcomer gets first.
        command: [.ci/run, cargo xtask test]
    env:
      # At night and before a release, `.ci/run` runs more files and more seeds (decision 0044).
      CONCLAVE_TEST_SCALE: ${{ (github.event_name == 'schedule' || github.ref_type == 'tag') && 5 || 1 }}
    # As root on Debian, xtask installs the three browsers and Python. Ubuntu has Chromium and Firefox only as snaps.
    container:
      image: rust:1.95.0-bookworm@sha256:6258907abe69656e41cd992e0b705cdcfabcbbe3db374f92ed2d47121282d4a1
      # Tests kill processes and wait until they are gone, which needs an init process. Browsers need shared memory.
      # The tests of limits open many connections. With IPv6, a server on `localhost` may not listen on 127.0.0.1.
      options: --init --shm-size=2g --ulimit nofile=65536 --sysctl net.ipv6.conf.all.disable_ipv6=1
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      - name: Make room for the builds
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 24
          package-manager-cache: false
      # Without nextest, xtask runs one test program after the other, which takes longer.
      - name: Install nextest
        run: curl -fsSL --retry 3 https://get.nexte.st/0.9.143/linux | tar -xz -C /usr/local/bin
      # The runner's user owns the checkout and the home folder. Git and Firefox refuse another user's folders.
      - run: chown -R root:root . && HOME=/root ${{ matrix.command }}
