# Updates come once a month and in groups, because a run of CI takes most of an hour. A major version gets a pull request of
# its own, so that it does not hold up the others. A new version waits a week, in which a malicious one is usually withdrawn.
# Security updates do not wait. If a package must stay behind, `heldBack` in its package.json gives the reason: read it before you merge.
version: 2
updates:
  - package-ecosystem: cargo
    directories: ["/", "/tests/fuzz/libfuzzer"]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    # Run `npm run notices` on such a pull request.
    groups:
      crates:
        patterns: ["*"]
        update-types: [minor, patch]
    ignore:
      # crates/url/Cargo.toml says why.
      - dependency-name: idna_adapter

  # The shipped packages must depend on the versions that the root tests, so they change together.
  - package-ecosystem: npm
    directories:
      - /
      - /apps/agent
      - /apps/cli
      - /apps/cli/init/templates/*
      - /examples/xmtp-bridge
      - /examples/xmtp-hello
      - /tests/bench/peer
      - /tests/logins
      - /tests/oracles/identity
      - /tests/xmtp
    # That folder pins only the oldest versions that the client supports.
    exclude-paths: ["tests/oldest/**"]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      # These depend on exact versions of each other, which you may have to match by hand.
      cloudflare:
        patterns: ["@cloudflare/vite-plugin", workerd, wrangler]
      packages:
        patterns: ["*"]
        update-types: [minor, patch]
      # One pull request for each package, which changes every folder that names it.
      major:
        group-by: dependency-name
        update-types: [major]

  - package-ecosystem: pip
    directory: /tests/support/callers
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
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
