name: nightly

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:
    inputs:
      stages:
        description: Stages of .ci/run, separated by spaces; empty for the default ones
        type: string

permissions:
  contents: read

jobs:
  real-systems:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: golang:1.26-bookworm
      # The rigs start Docker Engines and systemd in namespaces. Their overlay file systems
      # cannot write to the container's own, so /tmp is a volume.
      options: --privileged --init --cgroupns=host --volume /tmp
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Trust the checkout, which another user owns
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Run the stages
        run: |
          read -ra stages <<<"$STAGES"
          .ci/run "${stages[@]}"
        env:
          STAGES: ${{ inputs.stages }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-output
          path: build/ci
