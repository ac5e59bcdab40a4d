version: 2

updates:
  # The pnpm workspace, and the site's generator, which has a lockfile of its own.
  - package-ecosystem: npm
    directories: [/, /scripts/site/generator]
    schedule:
      interval: weekly
    # A malicious release is usually withdrawn within days.
    cooldown:
      default-days: 7
    # One pull request, because each costs an hour of CI.
    groups:
      minor-and-patch:
        update-types: [minor, patch]
    ignore:
      # The types must be those of the Node versions that the code runs on.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: docker
    directory: /
    schedule:
      interval: monthly
