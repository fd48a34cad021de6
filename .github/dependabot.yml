# Updates come once a month and in groups, because a run of CI takes most of an hour. A major version gets a pull request of
# its own, so that it does not hold up the others. A new version waits a week, in which a malicious one is usually withdrawn.
# Security updates do not wait.
version: 2
updates:
  - package-ecosystem: cargo
    directories: ["/", "/tests/fuzz/libfuzzer"]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    # Run `npm run notices` on such a pull request.
    # Most crates are below 1.0, where a minor version breaks code. Change Cargo.toml by hand.
    versioning-strategy: lockfile-only
    groups:
      crates:
        patterns: ["*"]
    ignore:
      # Later versions bring in ICU (decision 0044).
      - dependency-name: idna_adapter

  # The shipped packages must depend on the versions that the root tests, so they change together.
  - package-ecosystem: npm
    # tests/xmtp is left out: it pins one nightly build of XMTP's SDK together with its bindings.
    directories:
      - /
      - /apps/agent
      - /apps/cli
      - /apps/cli/init/templates/plain
      - /apps/cli/init/templates/react
      - /tests/logins
      - /tests/sdks
    # That folder pins old bundlers on purpose.
    exclude-paths: ["tests/oldest/**"]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      packages:
        patterns: ["*"]
        update-types: [minor, patch]
    ignore:
      # tests/oldest and tests/runtimes pin old versions of these on purpose.
      - dependency-name: node
      - dependency-name: typescript

  - package-ecosystem: pip
    directories: ["/apps/python", "/tests/support/callers"]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    # The package keeps accepting the old versions that pyproject.toml allows.
    versioning-strategy: increase-if-necessary
    groups:
      python:
        patterns: ["*"]
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]
        update-types: [minor, patch]
