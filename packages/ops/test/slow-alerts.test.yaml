# Tests the alerts that wait for up to a day. Evaluating every rule every 15 s for that long would take a while.
rule_files: [../monitoring/alerts.yaml]
evaluation_interval: 5m
tests:
  - interval: 1m
    input_series:
      - { series: 'actor_entities_unindexed{instance="a", entities="order"}', values: '3+0x20' }
      - { series: 'actor_entities_unindexed{instance="b", entities="order"}', values: '3+0x20' }
      - { series: 'actor_store_unnamed_states{instance="a", entities="order"}', values: '20+0x20' }
    alert_rule_test:
      - eval_time: 10m
        alertname: ActorEntitiesUnindexed
        exp_alerts:
          - exp_labels: { severity: warning, entities: order }
            exp_annotations:
              summary: '3 entities of order cannot be indexed, so some queries fail or lack fields.'
      - eval_time: 10m
        alertname: ActorStoreUnnamedStates
        exp_alerts:
          - exp_labels: { severity: warning, entities: order }
            exp_annotations:
              summary: 'The store of order does not know the ids of 20 states, so it rejects queries.'
