name: check
on:
  pull_request:
  push:
    branches: [main]
concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: true
permissions:
  contents: read
jobs:
  check:
    name: ${{ matrix.part }}, Node ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        part: [quick, slow]
        node: [20, 22, 24, 26]
        include:
          - part: checks
            node: 24
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
          package-manager-cache: false
      - run: .ci/run ${{ matrix.part }}
        env:
          REQUIRE_ETCD: 1
      # .ci/run has built the documentation site and checked its links.
      - uses: actions/upload-artifact@v4
        if: matrix.part == 'checks'
        with:
          name: site
          path: tools/docs/dist/site
          retention-days: 7
  # The README's commands and a generated app's scripts, in each platform's default shell. The full test suite
  # needs Linux, so this job runs only the tests of the options.
  first-commands:
    name: First commands on ${{ matrix.os }}, Node ${{ matrix.node }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
        node: [20, 24]
    steps:
      - uses: actions/checkout@v5
        with:
          path: actor
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
          package-manager-cache: false
      - run: npm run pack:packages --prefix actor
      - run: npm run demo --prefix actor
      - run: node actor/tools/run.mjs test option-table
      - run: node actor/packages/create/dist/main.js shop --web --workflow --tarballs actor/tarballs
      - run: npm install
        working-directory: shop
      - run: npm test --prefix shop
      - run: npm run build --prefix shop
      - name: npm run dev serves the first page
        shell: bash
        working-directory: shop
        run: |
          npm run dev > dev.log 2>&1 &
          curl --fail --retry 30 --retry-delay 2 --retry-all-errors http://127.0.0.1:3000 || { cat dev.log; exit 1; }
