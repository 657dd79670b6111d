version: 2
updates:
  - package-ecosystem: gomod
    directory: /
    schedule:
      interval: weekly
    groups:
      etcd: # its modules only work with the same version of each other
        patterns: ["go.etcd.io/*"]
      modules:
        patterns: ["*"]
    ignore:
      # docs/developers/decisions.md explains this pin.
      - dependency-name: "go.temporal.io/*"
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
