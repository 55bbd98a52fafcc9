# Lines that were added or changed since release v0.3.0 have at most 120 columns, in tests too.
# .golangci.yml has the limit for older lines, and all other rules.
version: "2"

linters:
  default: none
  enable: [lll]
  settings:
    lll:
      line-length: 120
  exclusions:
    generated: strict

issues:
  new-from-rev: abdd6e46
  max-issues-per-linter: 0
  max-same-issues: 0
