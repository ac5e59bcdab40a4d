#!/bin/sh
# Runs worker 0, 1 or 2 on this machine, each with its own ports and data directory.
id=${1:?usage: worker.sh 0|1|2}
export KLAMM_BROKER_ID="$id" KLAMM_BROKER_DATA_DIRECTORY="data/$id"
export KLAMM_BROKER_CLIENTS_LISTEN="127.0.0.1:909$id" KLAMM_BROKER_METRICS="127.0.0.1:940$id"
exec node --env-file=local.env services/worker/main.js
