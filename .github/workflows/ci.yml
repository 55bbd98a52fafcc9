# .ci/run checks every commit, and .ci/long runs every night.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      script:
        description: The script in .ci
        type: choice
        options: [long, run]

permissions:
  contents: read

# A push to a pull request cancels the check of the push before it. Every commit of main has its own group.
concurrency:
  group: ${{ github.event_name }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

env:
  SCRIPT: ${{ inputs.script || github.event_name == 'schedule' && 'long' || 'run' }}
  SHEAF_BASE: ${{ github.event.pull_request.base.sha || github.event.before }} # the gate lints what has changed since

jobs:
  check:
    runs-on: ubuntu-24.04
    # With an empty cache, a run first compiles all dependencies and the linter, and the night its servers too.
    timeout-minutes: ${{ (inputs.script == 'long' || github.event_name == 'schedule') && 330 || 75 }}
    container:
      image: golang:1.27-trixie # the scripts install Debian's packages
      options: --privileged --init # tests mount a small disk, make network namespaces and leave orphans to reap
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # the linter tells new lines from old ones, and the drill builds earlier releases
      - name: Trust the checkout, which another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          path: |
            /go/pkg/mod
            ~/.cache
          key: ${{ env.SCRIPT }}-${{ hashFiles('**/go.sum', '.ci/servers') }}
          restore-keys: ${{ env.SCRIPT }}-
      - name: .ci/${{ env.SCRIPT }}
        run: bash ".ci/$SCRIPT"
