# The runner is a throw-away Debian 12 or 13 with git and sudo. See docs/internals/HACKING.md.
name: test
on:
  push:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * 1"
permissions:
  contents: read
jobs:
  test:
    runs-on: [self-hosted, linux, x64]
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: ./.github/actions/toolchain
      - run: sudo tools/test --all
      - run: sudo tools/install-servers
      - name: Test backups against MinIO
        run: (cd tests/system && grep -l '^# run. ci' backup/*) | xargs sudo tools/test --all
  release:
    if: github.event_name != 'push'
    needs: test
    runs-on: [self-hosted, linux, x64]
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: ./.github/actions/toolchain
      - run: sudo tools/release --build build/weekly
      - run: sudo PPN_RELEASE="$PWD/build/weekly" tools/test --long release-boot release-install
      - uses: actions/upload-artifact@v4
        with: {name: release, path: build/weekly, compression-level: 0, retention-days: 14}
