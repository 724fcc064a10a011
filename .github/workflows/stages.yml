name: Stages

on:
  workflow_call:
    inputs:
      tier: {type: string, required: true}
      stages: {type: string, required: true}

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    env:
      TIER: ${{ inputs.tier }}
      STAGES: ${{ inputs.stages }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests build released commits
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: ${{ inputs.tier }} ${{ inputs.stages }}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25"}
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - if: inputs.tier == 'qualify'
        uses: mamba-org/setup-micromamba@v2
      # Root is for namespaces, TUN, FUSE and cgroups.
      - run: |
          sudo git config --system --add safe.directory '*'
          sudo --preserve-env=CI,GOCACHE,GOMODCACHE,JAVA_HOME,MAVEN_OPTS,STAGES \
            env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" make "$TIER" BUDGET=230m
      - name: Publish the report
        if: always()
        run: |
          sudo chown -R "$USER" ~/caches .
          { echo '```'; make -s "$TIER" LIST=1; echo '```'; } >>"$GITHUB_STEP_SUMMARY"
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ inputs.tier }} ${{ inputs.stages }} ${{ github.run_attempt }}
          include-hidden-files: true
          path: |
            .cache/stages
            .cache/e2e-logs
            .cache/slow
            **/testdata/fuzz
            !.cache/released
