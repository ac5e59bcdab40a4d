packages:
  - packages/*
  - apps/*

# Every package takes Klamm from the tarball that `npm run build` leaves in Klamm's checkout.
overrides:
  klamm: file:../../dist/klamm-0.10.0.tgz

# These ship prebuilt binaries; their install scripts only provide a fallback.
allowBuilds:
  esbuild: false
  lmdb: false
  msgpackr-extract: false
