# Tests when each alert fires and when it doesn't. Run with `promtool test rules`.
rule_files: [../monitoring/alerts.yaml]
evaluation_interval: 15s
tests:
  - interval: 15s
    input_series:
      - { series: 'up{job="actor", instance="a"}', values: '1+0x60' }
      - { series: 'up{job="actor", instance="b"}', values: '1+0x60' }
      - { series: 'up{job="actor", instance="c"}', values: '1 1 1 1 0+0x56' }
      - { series: 'up{job="database", instance="d"}', values: '0+0x60' }
      - { series: 'actor_members{job="actor", instance="a", status="alive"}', values: '2+0x60' }
      - { series: 'actor_members{job="actor", instance="b", status="alive"}', values: '1+0x60' }
      - { series: 'actor_raft_leader_known{job="actor", instance="a"}', values: '1+0x60' }
      - { series: 'actor_raft_leader_known{job="actor", instance="b"}', values: '1 1 1 1 0+0x56' }
      - { series: 'actor_withdrawals_total{job="actor", instance="a"}', values: '0 0 1+0x58' }
      - { series: 'actor_withdrawn{job="actor", instance="a"}', values: '0+0x60' }
      - { series: 'actor_withdrawn{job="actor", instance="b"}', values: '0+0x40 1+0x19' }
      - { series: 'actor_foreign_nodes{job="actor", instance="a"}', values: '0 0 0 0 1 0+0x55' }
      - { series: 'actor_foreign_nodes{job="actor", instance="b"}', values: '2+0x60' }
    alert_rule_test:
      - eval_time: 1m
        alertname: ActorSecondCluster
        exp_alerts:
          - exp_labels: { severity: critical, job: actor, instance: b }
            exp_annotations:
              summary: 'b has met a second cluster with the same name and other data. Run "actor-ops status" for the way out.'
      - eval_time: 2m
        alertname: ActorNodeWithdrawn
        exp_alerts:
          - exp_labels: { severity: warning, job: actor, instance: a }
            exp_annotations:
              summary: 'a gave up its entities, because its link, disk or database connection failed. Run "actor-ops status" or read its log.'
      - { eval_time: 7m, alertname: ActorNodeWithdrawn, exp_alerts: [] }
      - eval_time: 14m
        alertname: ActorNodeWithdrawn
        exp_alerts:
          - exp_labels: { severity: warning, job: actor, instance: b }
            exp_annotations:
              summary: 'b gave up its entities, because its link, disk or database connection failed. Run "actor-ops status" or read its log.'
      - { eval_time: 1m, alertname: ActorNodeDown, exp_alerts: [] }
      - eval_time: 3m
        alertname: ActorNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, job: actor, instance: c }
            exp_annotations: { summary: c is not responding to scrapes. }
      - eval_time: 3m
        alertname: ActorNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: actor, instance: b }
            exp_annotations: { summary: 'b has no leader, so its entities are unavailable.' }
      - eval_time: 5m
        alertname: ActorClusterSplit
        exp_alerts:
          - exp_labels: { severity: critical, job: actor, instance: b, status: alive }
            exp_annotations: { summary: b sees only 1 of the running nodes. }

  - interval: 15s
    input_series:
      - { series: 'actor_reminders_failed{instance="a", entities="order"}', values: '2+0x80' }
      - { series: 'actor_entities_unreadable{instance="a", entities="order"}', values: '5+0x80' }
      - { series: 'actor_inputs_failed{instance="a", entities="hooks"}', values: '2+0x80' }
      - { series: 'actor_reminders_failed{instance="b", entities="order"}', values: '1+0x80' }
      - {
          series: 'actor_ask_duration_seconds_count{instance="a", protocol="cart", message="add", code="ok"}',
          values: '0+90x80',
        }
      - {
          series: 'actor_ask_duration_seconds_count{instance="a", protocol="cart", message="add", code="ACTOR_ASK_TIMEOUT"}',
          values: '0+10x80',
        }
      - {
          series: 'actor_ask_duration_seconds_count{instance="a", protocol="lot", message="bid", code="ok"}',
          values: '0+99x80',
        }
      - {
          series: 'actor_ask_duration_seconds_count{instance="a", protocol="lot", message="bid", code="ACTOR_ASK_TIMEOUT"}',
          values: '0+1x80',
        }
      # Refusals are not failures, so `lot` raises no alert.
      - {
          series: 'actor_ask_duration_seconds_count{instance="a", protocol="lot", message="bid", code="ACTOR_REFUSED"}',
          values: '0+50x80',
        }
      - { series: 'actor_mailbox_oldest_seconds{instance="a", protocol="cart"}', values: '0+0x20 7+0x60' }
      - {
          series: 'actor_failures_total{instance="a", protocol="cart", decision="restart"}',
          values: '0+3x80',
        }
      - { series: 'actor_failures_total{instance="a", protocol="lot", decision="restart"}', values: '0+0x80' }
      - { series: 'actor_dead_letters_total{instance="a", reason="no-route"}', values: '0+30x80' }
      - { series: 'actor_event_loop_delay_seconds{instance="a"}', values: '2+0x80' }
      - { series: 'actor_event_loop_delay_seconds{instance="b"}', values: '0.02+0x80' }
      - { series: 'actor_send_queue_bytes{instance="a", peer="b"}', values: '33554432+0x80' }
      - { series: 'actor_raft_write_duration_seconds_bucket{instance="a", le="0.25"}', values: '0+50x80' }
      - { series: 'actor_raft_write_duration_seconds_bucket{instance="a", le="0.5"}', values: '0+100x80' }
      - { series: 'actor_raft_write_duration_seconds_bucket{instance="a", le="+Inf"}', values: '0+100x80' }
    alert_rule_test:
      - eval_time: 15m
        alertname: ActorAsksFail
        exp_alerts:
          - exp_labels: { severity: critical, protocol: cart }
            exp_annotations: { summary: 10% of the asks to cart are failing. }
      - { eval_time: 5m, alertname: ActorMailboxWaits, exp_alerts: [] }
      - eval_time: 7m
        alertname: ActorMailboxWaits
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, protocol: cart }
            exp_annotations: { summary: A message to cart has waited for 7s on a. }
      - eval_time: 15m
        alertname: ActorFailures
        exp_alerts:
          - exp_labels: { severity: warning, protocol: cart }
            exp_annotations: { summary: Handlers of cart are failing repeatedly. }
      - eval_time: 15m
        alertname: ActorRemindersFailed
        exp_alerts:
          - exp_labels: { severity: warning, entities: order }
            exp_annotations:
              { summary: '3 reminders of order keep failing. Run "actor-ops work list --failed".' }
      - eval_time: 15m
        alertname: ActorQueuedInputsFailed
        exp_alerts:
          - exp_labels: { severity: warning, entities: hooks }
            exp_annotations:
              { summary: '2 inputs of hooks cannot start. Run "actor-ops work list --failed".' }
      - eval_time: 15m
        alertname: ActorEntitiesUnreadable
        exp_alerts:
          - exp_labels: { severity: critical, entities: order }
            exp_annotations:
              {
                summary: 'The application cannot read the stored state of 5 order entities. Check whether a deploy was rolled back.',
              }
      - eval_time: 15m
        alertname: ActorDeadLetters
        exp_alerts:
          - exp_labels: { severity: warning, reason: no-route }
            exp_annotations: { summary: 'Messages are being dropped: no-route.' }
      - eval_time: 15m
        alertname: ActorEventLoopBlocked
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: The event loop of a was blocked for 2s. }
      - eval_time: 15m
        alertname: ActorSendQueueLong
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, peer: b }
            exp_annotations: { summary: a has 32MiB queued for b. }
      - eval_time: 15m
        alertname: ActorDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: The p99 latency of Raft disk writes on a is 495ms. }

  - interval: 15s
    input_series:
      - {
          series: 'actor_capacity_used{instance="a", limit="store.totalMaxBytes", scope="memory"}',
          values: '80+0x60',
        }
      - {
          series: 'actor_capacity_max{instance="a", limit="store.totalMaxBytes", scope="memory"}',
          values: '100+0x60',
        }
      - { series: 'actor_capacity_used{instance="a", limit="locks.claims"}', values: '79+0x60' }
      - { series: 'actor_capacity_max{instance="a", limit="locks.claims"}', values: '100+0x60' }
      - { series: 'actor_health_warnings{instance="a"}', values: '0+0x60' }
      - { series: 'actor_health_warnings{instance="b"}', values: '2+0x60' }
    alert_rule_test:
      - eval_time: 2m
        alertname: ActorCapacityHigh
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, limit: store.totalMaxBytes, scope: memory }
            exp_annotations: { summary: store.totalMaxBytes of memory is 80% used on a. }
      - { eval_time: 5m, alertname: ActorNodeDegraded, exp_alerts: [] }
      - eval_time: 11m
        alertname: ActorNodeDegraded
        exp_alerts:
          - exp_labels: { severity: warning, instance: b }
            exp_annotations: { summary: 'b has health warnings. Run "actor-ops status" to see them.' }

  # Node a reports the stuck orders and stops; node b takes over a minute later. The stuck mail is retried after a minute.
  - interval: 15s
    input_series:
      - {
          series: 'actor_workflow_runs{instance="a", workflow="order", state="stuck"}',
          values: '20+0x11 stale',
        }
      - {
          series: 'actor_workflow_runs{instance="b", workflow="order", state="stuck"}',
          values: '0+0x15 20+0x15 0+0x40',
        }
      - {
          series: 'actor_workflow_runs{instance="b", workflow="mail", state="stuck"}',
          values: '1+0x3 0+0x68',
        }
      - { series: 'actor_workflow_runs{instance="b", workflow="mail", state="sleeping"}', values: '500+0x72' }
    alert_rule_test:
      - { eval_time: 4m, alertname: ActorWorkflowRunsStuck, exp_alerts: [] }
      - eval_time: 5m30s
        alertname: ActorWorkflowRunsStuck
        exp_alerts:
          - exp_labels: { severity: warning, workflow: order }
            exp_annotations: { summary: '20 runs of order are stuck. Run "actor-ops work list --failed".' }
      - { eval_time: 12m, alertname: ActorWorkflowRunsStuck, exp_alerts: [] }

  # The oldest message for an account keeps waiting, while the mail backlog is worked off.
  - interval: 15s
    input_series:
      - {
          series: 'actor_outbox_oldest_seconds{instance="a", entities="account", store="order"}',
          values: '0+15x40',
        }
      - {
          series: 'actor_outbox_oldest_seconds{instance="b", entities="account", store="order"}',
          values: '2+0x40',
        }
      - {
          series: 'actor_outbox_oldest_seconds{instance="a", entities="mail", store="order"}',
          values: '60+0x40',
        }
      - { series: 'actor_outbox_dead_letters{instance="a", store="order"}', values: '0+0x7 3+0x15 0+0x16' }
      - { series: 'actor_outbox_dead_letters{instance="b", store="order"}', values: '0+0x40' }
    alert_rule_test:
      - { eval_time: 5m, alertname: ActorOutboxBacklogOld, exp_alerts: [] }
      - eval_time: 7m
        alertname: ActorOutboxBacklogOld
        exp_alerts:
          - exp_labels: { severity: warning, entities: account }
            exp_annotations: { summary: 'An outbox message for account has waited for 7m 0s.' }
      - eval_time: 4m
        alertname: ActorOutboxDeadLetters
        exp_alerts:
          - exp_labels: { severity: warning, store: order }
            exp_annotations:
              summary: '3 outbox messages in the store of order failed and will not be retried. Run "actor-ops work list --failed".'
      - { eval_time: 7m, alertname: ActorOutboxDeadLetters, exp_alerts: [] }
