# These dependencies work without their install scripts.
allowBuilds:
  esbuild: false
  lmdb: false
  msgpackr-extract: false
# #if tarballs
# Without these overrides, pnpm would look on npm for the tarballs' own @actor dependencies.
overrides:
__overrides__
# #end
