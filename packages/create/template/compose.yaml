# A local cluster of three nodes. Any node can serve any cart, and the cluster survives one node failure. # #if !postgres
# Three local nodes and their database. Any node can serve any cart, and the cluster survives two node failures. # #if postgres
name: '__name__'

x-node: &node
  build: .
  init: true
  restart: on-failure
  stop_grace_period: 30s # gives a node time to hand over its entities
  # #if postgres
  depends_on:
    db: { condition: service_healthy }
  # #end
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:9464/health/ready').then((r) => process.exit(+!r.ok))"]
    interval: 5s
    start_period: 30s

# A node gets only these variables, and doesn't read .env. Add your own here.
x-environment: &environment
  CLUSTER_SECRET: ${CLUSTER_SECRET:?set it to 32 random characters in .env}
  ADMIN_TOKEN: ${ADMIN_TOKEN:?set it to 32 random characters in .env}
  METRICS_TOKEN: ${METRICS_TOKEN:-}
  APP_VERSION: ${APP_VERSION:-}
  ACTOR_MAINTENANCE: ${ACTOR_MAINTENANCE:-}
  ACTOR_START_PAUSED: ${ACTOR_START_PAUSED:-}
  STATES_ON_DISK: ${STATES_ON_DISK:-} # #if !postgres
  NODES: one:8081,two:8081,three:8081 # #if !postgres
  DATABASE_URL: postgres://postgres:${POSTGRES_PASSWORD}@db/postgres # #if postgres

services:
  one:
    <<: *node
    environment: { <<: *environment, NODE_NAME: one, NODE_HOST: one } # #if !postgres
    environment: *environment # #if postgres
    ports: ['127.0.0.1:3001:3000']
    volumes: ['one:/app/data'] # #if !postgres
  two:
    <<: *node
    environment: { <<: *environment, NODE_NAME: two, NODE_HOST: two } # #if !postgres
    environment: *environment # #if postgres
    ports: ['127.0.0.1:3002:3000']
    volumes: ['two:/app/data'] # #if !postgres
  three:
    <<: *node
    environment: { <<: *environment, NODE_NAME: three, NODE_HOST: three } # #if !postgres
    environment: *environment # #if postgres
    ports: ['127.0.0.1:3003:3000']
    volumes: ['three:/app/data'] # #if !postgres
  # #if postgres
  db:
    image: postgres:18
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set a password in .env}
    ports: ['127.0.0.1:5432:5432']
    volumes: ['db:/var/lib/postgresql']
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres]
      interval: 2s
      start_period: 30s
  # #end

volumes: { one: {}, two: {}, three: {} } # #if !postgres
volumes: { db: {} } # #if postgres
