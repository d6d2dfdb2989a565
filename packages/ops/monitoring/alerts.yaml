# Prometheus alert rules. They expect the scrape job for the nodes to be named `actor`.
# docs/operations/alerts.md explains each alert and how to respond to it.
groups:
  - name: actor
    rules:
      - alert: ActorNodeDown
        expr: up{job="actor"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not responding to scrapes.'
      - alert: ActorNodeWithdrawn
        # The counter also covers a withdrawal between two scrapes.
        expr: actor_withdrawn == 1 or increase(actor_withdrawals_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} gave up its entities, because its link, disk or database connection failed. Run "actor-ops status" or read its log.'
      - alert: ActorNoLeader
        expr: actor_raft_leader_known == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has no leader, so its entities are unavailable.'
      - alert: ActorClusterSplit
        expr: actor_members{status="alive"} < scalar(sum(up{job="actor"}))
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} sees only {{ $value }} of the running nodes.'
      - alert: ActorSecondCluster
        expr: actor_foreign_nodes > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has met a second cluster with the same name and other data. Run "actor-ops status" for the way out.'
      - alert: ActorAsksFail
        # A refusal is an expected reply, such as "bid too low", so it is not a failure.
        expr: |
          sum by (protocol) (rate(actor_ask_duration_seconds_count{code!~"ok|ACTOR_REFUSED"}[5m]))
            / sum by (protocol) (rate(actor_ask_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the asks to {{ $labels.protocol }} are failing.'
      - alert: ActorMailboxWaits
        expr: max by (instance, protocol) (actor_mailbox_oldest_seconds) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A message to {{ $labels.protocol }} has waited for {{ $value | humanizeDuration }} on {{ $labels.instance }}.'
      - alert: ActorFailures
        expr: sum by (protocol) (rate(actor_failures_total[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Handlers of {{ $labels.protocol }} are failing repeatedly.'
      - alert: ActorRemindersFailed
        expr: sum by (entities) (actor_reminders_failed) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} reminders of {{ $labels.entities }} keep failing. Run "actor-ops work list --failed".'
      - alert: ActorQueuedInputsFailed
        expr: sum by (entities) (actor_inputs_failed) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} inputs of {{ $labels.entities }} cannot start. Run "actor-ops work list --failed".'
      - alert: ActorOutboxBacklogOld
        expr: max by (entities) (actor_outbox_oldest_seconds) > 300
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'An outbox message for {{ $labels.entities }} has waited for {{ $value | humanizeDuration }}.'
      - alert: ActorOutboxDeadLetters
        # A store that is local to each node has its own dead letters on each of them.
        expr: sum by (store) (actor_outbox_dead_letters) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} outbox messages in the store of {{ $labels.store }} failed and will not be retried. Run "actor-ops work list --failed".'
      - alert: ActorWorkflowRunsStuck
        # One node reports all runs. The range covers the gap while another node takes over the reporting.
        expr: max by (workflow) (max_over_time(actor_workflow_runs{state="stuck"}[3m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} runs of {{ $labels.workflow }} are stuck. Run "actor-ops work list --failed".'
      - alert: ActorEntitiesUnreadable
        expr: sum by (entities) (actor_entities_unreadable) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The application cannot read the stored state of {{ $value }} {{ $labels.entities }} entities. Check whether a deploy was rolled back.'
      - alert: ActorCapacityHigh
        expr: actor_capacity_used / actor_capacity_max >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.limit }}{{ with $labels.scope }} of {{ . }}{{ end }} is {{ $value | humanizePercentage }} used on {{ $labels.instance }}.'
      - alert: ActorNodeDegraded
        expr: actor_health_warnings > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has health warnings. Run "actor-ops status" to see them.'
      - alert: ActorEntitiesUnindexed
        expr: max by (entities) (actor_entities_unindexed) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} entities of {{ $labels.entities }} cannot be indexed, so some queries fail or lack fields.'
      - alert: ActorStoreUnnamedStates
        expr: max by (entities) (actor_store_unnamed_states) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The store of {{ $labels.entities }} does not know the ids of {{ $value }} states, so it rejects queries.'
      - alert: ActorDeadLetters
        expr: sum by (reason) (rate(actor_dead_letters_total[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Messages are being dropped: {{ $labels.reason }}.'
      - alert: ActorEventLoopBlocked
        expr: actor_event_loop_delay_seconds > 0.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The event loop of {{ $labels.instance }} was blocked for {{ $value | humanizeDuration }}.'
      - alert: ActorSendQueueLong
        expr: actor_send_queue_bytes > 16 * 1024 * 1024
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanize1024 }}B queued for {{ $labels.peer }}.'
      - alert: ActorDiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(actor_raft_write_duration_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The p99 latency of Raft disk writes on {{ $labels.instance }} is {{ $value | humanizeDuration }}.'
