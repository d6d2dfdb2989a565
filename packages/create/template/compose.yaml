# Three nodes on this machine. Each answers for every cart, and one of them may fail. # #if !postgres
# Three nodes and their database on this machine. Each node answers for every cart, and two of them may fail. # #if postgres
name: '__name__'

x-node: &node
  build: .
  init: true
  restart: on-failure
  stop_grace_period: 30s # a node hands its entities over before it ends
  # #if postgres
  depends_on:
    db: { condition: service_healthy }
  # #end
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:9464/health/ready').then((r) => process.exit(+!r.ok))"]
    interval: 5s
    start_period: 30s

x-environment: &environment
  CLUSTER_SECRET: ${CLUSTER_SECRET:?put 32 random characters into .env}
  NODES: one:8081,two:8081,three:8081 # #if !postgres
  DATABASE_URL: postgres://postgres:${POSTGRES_PASSWORD}@db/postgres # #if postgres

services:
  one:
    <<: *node
    environment: { <<: *environment, NODE_NAME: one }
    ports: ['127.0.0.1:3001:3000']
    volumes: ['one:/app/data'] # #if !postgres
  two:
    <<: *node
    environment: { <<: *environment, NODE_NAME: two }
    ports: ['127.0.0.1:3002:3000']
    volumes: ['two:/app/data'] # #if !postgres
  three:
    <<: *node
    environment: { <<: *environment, NODE_NAME: three }
    ports: ['127.0.0.1:3003:3000']
    volumes: ['three:/app/data'] # #if !postgres
  # #if postgres
  db:
    image: postgres:18
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?put a password into .env}
    ports: ['127.0.0.1:5432:5432']
    volumes: ['db:/var/lib/postgresql']
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres]
      interval: 2s
      start_period: 30s
  # #end

volumes: { one: {}, two: {}, three: {} } # #if !postgres
volumes: { db: {} } # #if postgres
