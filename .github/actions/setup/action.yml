name: Set up Go and its caches
description: Installs the newest patch release of go.mod's Go, and restores what earlier runs downloaded and compiled.
inputs:
  cache:
    description: Names the cache. Jobs that compile different things should have different names.
    required: true
runs:
  using: composite
  steps:
    # go-version-file would install the exact patch release that go.mod names, which lacks later security fixes.
    - id: key
      shell: bash
      run: |
        sed -nE 's/^go ([0-9]+\.[0-9]+).*/version=\1/p' go.mod >>"$GITHUB_OUTPUT"
        date +week=%G-%V >>"$GITHUB_OUTPUT"
        {
          echo "GOCACHE=$HOME/caches/go-build"
          echo "GOMODCACHE=$HOME/caches/go-mod"
          echo "MAVEN_OPTS=-Dmaven.repo.local=$HOME/caches/maven"
        } >>"$GITHUB_ENV"
    - id: go
      uses: actions/setup-go@v6
      with:
        go-version: ${{ steps.key.outputs.version }}
        check-latest: true
        cache: false
    - uses: actions/cache@v4
      with:
        path: ~/caches
        key: ${{ runner.os }}-${{ inputs.cache }}-${{ steps.go.outputs.go-version }}-${{ steps.key.outputs.week }}
        restore-keys: ${{ runner.os }}-${{ inputs.cache }}-${{ steps.go.outputs.go-version }}-
