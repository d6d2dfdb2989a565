# A local cluster of three nodes. Any node can serve any cart, and the cluster survives one node failure.
name: '__name__'

x-node: &node
  build: .
  init: true
  restart: on-failure
  stop_grace_period: 30s # gives a node time to hand over its entities
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:9464/health/ready').then((r) => process.exit(+!r.ok))"]
    interval: 5s
    start_period: 30s

# A node gets only these variables, and doesn't read .env. Add your own here.
x-environment: &environment
  CLUSTER_SECRET: ${CLUSTER_SECRET:?set it to 32 random characters in .env}
  CLUSTER_SECRET_SECONDARY: ${CLUSTER_SECRET_SECONDARY:-}
  ADMIN_TOKEN: ${ADMIN_TOKEN:?set it to 32 random characters in .env}
  METRICS_TOKEN: ${METRICS_TOKEN:-}
  APP_VERSION: ${APP_VERSION:-}
  ACTOR_MAINTENANCE: ${ACTOR_MAINTENANCE:-}
  ACTOR_START_PAUSED: ${ACTOR_START_PAUSED:-}
  STATES_ON_DISK: ${STATES_ON_DISK:-}
  DATA_DIR: /app/data
  NODES: one:8081,two:8081,three:8081

services:
  one:
    <<: *node
    environment: { <<: *environment, NODE_NAME: one, NODE_HOST: one }
    ports: ['127.0.0.1:3001:3000']
    volumes: ['one:/app/data']
  two:
    <<: *node
    environment: { <<: *environment, NODE_NAME: two, NODE_HOST: two }
    ports: ['127.0.0.1:3002:3000']
    volumes: ['two:/app/data']
  three:
    <<: *node
    environment: { <<: *environment, NODE_NAME: three, NODE_HOST: three }
    ports: ['127.0.0.1:3003:3000']
    volumes: ['three:/app/data']

volumes: { one: {}, two: {}, three: {} }
