packages:
  - packages/*
  - examples/*
  - tools/*
# No dependency needs its install script to run.
allowBuilds:
  core-js: false
  esbuild: false
  lmdb: false
  msgpackr-extract: false
  protobufjs: false
# Read by pnpm 12, harmless to 10.
pmOnFail: ignore
overrides:
  # A dependency of a benchmarked package. It would bring in the types of a Node.js newer than the oldest supported one.
  graphile-config>@types/node: 20.19.43
