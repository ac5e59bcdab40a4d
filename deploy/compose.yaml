# An API and a worker of your service on one machine; see docs/run/service.md.
services:
  api:
    build: .
    command: [node, main.js]
    ports: ["8080:8080"]
    environment:
      NODE_ENV: production
      # The image's user must own this directory, so create it in your Dockerfile.
      KLAMM_BROKER_DATA_DIRECTORY: /var/lib/klamm
      # The only instance with data needs no `join`, just an address for the workers.
      KLAMM_BROKER_PEERS_ADVERTISE: api:9192
      KLAMM_BROKER_PEERS_SECRET: ${PEERS_SECRET:?}
    volumes: ["jobs:/var/lib/klamm"]
    healthcheck:
      test:
        - CMD
        - node
        - -e
        - "fetch('http://127.0.0.1:8080/startupz').then(r => process.exit(r.ok ? 0 : 1))"
      interval: 5s
      start_period: 60s
    restart: unless-stopped
    # The default of 10 s would kill running jobs.
    stop_grace_period: 30s
  worker:
    build: .
    command: [node, worker.js]
    # No volume and no data directory: it uses the API's broker, and may be scaled.
    environment:
      NODE_ENV: production
      KLAMM_BROKER_JOIN: api:9192
      KLAMM_BROKER_PEERS_SECRET: ${PEERS_SECRET:?}
    # This also stops the worker first, while the broker can still store its results. Without
    # `restart`, an `up` with a new image would stop the API first.
    depends_on:
      api: { condition: service_healthy, restart: true }
    restart: unless-stopped
    stop_grace_period: 30s
volumes:
  jobs:
