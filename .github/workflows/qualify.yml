name: Qualify

on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  qualify:
    strategy:
      fail-fast: false
      matrix:
        include: # TestWorkflowsRunEveryStage checks that these cover the table
          - stages: sim planted fuzz
          - stages: unit examples-lint
          - stages: e2e
          - stages: build-program upstream differential configs clickhouse systems names console
          - stages: build-program migrate upgrade
          - stages: build-program faults chaos slow churn huge-trees ledger split-brain
          - stages: build-program ark mount python
          - stages: deploy-lint image-lint docker packages release kubernetes
          - stages: soak
    uses: ./.github/workflows/stages.yml
    with:
      tier: qualify
      stages: ${{ matrix.stages }}
