# What the gate looks for beyond the compiler and vet. Formatting is gofumpt's.
version: "2"

formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: github.com/sheaf-go/sheaf
      extra:
        group-params: true
  exclusions:
    generated: strict

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gochecknoglobals
    - gochecknoinits
    - gocritic
    - ineffassign
    - intrange
    - lll
    - makezero
    - misspell
    - noctx
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint # for people; data goes through an encoder or io.WriteString
        - fmt.Fprintf
        - fmt.Fprintln
    errorlint:
      comparison: false # io.EOF from a reader of ours is io.EOF itself
    forbidigo:
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait on a channel, a context, or the clock of testing/synctest
    funlen:
      lines: 90
      statements: -1
    lll:
      line-length: 165 # for old lines; see .golangci.lines.yml
    gocritic:
      enabled-tags: [diagnostic]
      disabled-checks: [dupOption, evalOrder]
    staticcheck:
      checks: [all, -QF*, -ST1000]
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
          arguments: [disableStutteringCheck]
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: var-declaration
  exclusions:
    generated: strict
    rules:
      # What was written is closed by name; a deferred close is of what was read.
      - source: "^\\s*defer .*\\.Close\\(\\)"
        linters: [errcheck]
      # The method of a command must return an error.
      - source: "\\) (Apply|Answer)\\(\\w+ \\*entity\\.Turn"
        linters: [unparam]
      # Tests have flags, long tables and wide messages.
      - path: _test\.go
        linters: [funlen, gochecknoglobals, lll, noctx, unparam]
      - path: _test\.go
        linters: [errcheck]
        text: Close
      - path: _test\.go
        linters: [revive]
        text: redefines-builtin-id

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
