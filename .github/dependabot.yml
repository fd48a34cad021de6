# One pull request a month for each ecosystem, because a run of CI takes most of an hour. Security updates do not wait.
version: 2
updates:
  - package-ecosystem: cargo
    directories: ["/", "/tests/fuzz/libfuzzer"]
    schedule:
      interval: monthly
    groups:
      crates:
        patterns: ["*"]
    ignore:
      # Later versions bring in ICU (decision 0044).
      - dependency-name: idna_adapter

  # The shipped packages must depend on the versions that the root tests, so they change together.
  - package-ecosystem: npm
    directories: ["/", "/apps/agent", "/apps/cli", "/apps/cli/init/templates/*", "/tests/logins", "/tests/sdks", "/tests/xmtp"]
    schedule:
      interval: monthly
    groups:
      packages:
        patterns: ["*"]
    ignore:
      # tests/oldest and tests/runtimes pin old versions of these on purpose.
      - dependency-name: node
      - dependency-name: typescript

  - package-ecosystem: pip
    directories: ["/apps/python", "/tests/support/callers"]
    schedule:
      interval: monthly
    groups:
      python:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
