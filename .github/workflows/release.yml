# Opens a pull request with the next package versions, and publishes them when it is merged.
# `node tools/release/release-rehearsal.mjs` reads the setup, version and publish commands from this file.
name: release
on:
  workflow_run:
    workflows: [check]
    types: [completed]
    branches: [main]
concurrency: release
permissions:
  contents: write
  pull-requests: write
  id-token: write
jobs:
  nightly:
    # Release only a commit that was pushed to main and passed the checks. If main has moved on since, the
    # checks of the newer commit start this workflow again.
    if: >-
      github.event.workflow_run.conclusion == 'success' &&
      github.event.workflow_run.event == 'push' &&
      github.event.workflow_run.head_sha == github.sha
    permissions:
      contents: read
    uses: ./.github/workflows/nightly.yml
  release:
    needs: nightly
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: node tools/run.mjs setup
      - run: echo "$PWD/node_modules/.bin" >> "$GITHUB_PATH"
      - uses: changesets/action@v1
        with:
          version: pnpm run version
          # This stops before it builds anything unless every manifest names this repository, as provenance requires.
          publish: pnpm release
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          NPM_CONFIG_PROVENANCE: 'true'
