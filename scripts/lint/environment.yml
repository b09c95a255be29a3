# The linters of scripts/lint/run, for micromamba. .ci/run and the workflow on GitHub install these.
name: ringside-linters
channels: [conda-forge]
dependencies:
  - mypy=2.3.0
  - ruff=0.16.9
  - shellcheck=0.11.0
