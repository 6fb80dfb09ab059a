version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /site]
    schedule:
      interval: weekly
    # The published packages keep accepting the versions that their users have.
    versioning-strategy: increase-if-necessary
    groups:
      compatible:
        update-types: [minor, patch]
    # The types follow the supported Node (CONTRIBUTING.md).
    ignore:
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
  # The releases of etcd that the tests run on. Each folder keeps its minor version.
  - package-ecosystem: gomod
    directories: ['/.ci/etcd/*']
    schedule:
      interval: weekly
    # Go marks the modules of tools as indirect, and Dependabot leaves those out by default.
    allow:
      - dependency-name: 'go.etcd.io/etcd/*'
        dependency-type: all
    ignore:
      - dependency-name: '*'
        update-types: ['version-update:semver-major', 'version-update:semver-minor']
    groups:
      etcd:
        patterns: ['go.etcd.io/etcd/*']
