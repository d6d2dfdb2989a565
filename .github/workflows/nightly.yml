name: nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  # The release workflow runs this one before it publishes.
  workflow_call:
permissions:
  contents: read
jobs:
  nightly:
    runs-on: ubuntu-latest
    # Ten minutes more than tools/testing/nightly.mjs gives a part.
    timeout-minutes: 190
    strategy:
      fail-fast: false
      matrix:
        part: [files, seeds, postgres, nodes, packages, rehearsal]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      # Consul and the other versions of PostgreSQL come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      - run: node tools/run.mjs setup
      - run: echo "$PWD/node_modules/.bin" >> "$GITHUB_PATH"
      - run: pnpm test:nightly ${{ matrix.part }}
        env:
          # Only a scheduled run takes one night's share of the seeds, mutations, releases and sizes.
          NIGHT: ${{ github.event_name != 'schedule' && 'all' || '' }}
          # A release must not pass because a missing program made its tests skip.
          REQUIRE_CHROMIUM: 1
          REQUIRE_CONSUL: 1
          REQUIRE_ETCD: 1
          REQUIRE_HAPROXY: 1
          REQUIRE_NGINX: 1
          REQUIRE_PROMETHEUS: 1
