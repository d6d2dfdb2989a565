# Alert rules for Prometheus. Name the job that scrapes the nodes `actor`. What each alert means, and what to do:
# docs/guides/production.md
groups:
  - name: actor
    rules:
      - alert: ActorNodeDown
        expr: up{job="actor"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer.'
      - alert: ActorNoLeader
        expr: actor_raft_leader_known == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} knows no leader: its entities do not answer.'
      - alert: ActorClusterSplit
        expr: actor_members{status="alive"} < scalar(sum(up{job="actor"}))
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} sees only {{ $value }} of the nodes that run.'
      - alert: ActorAsksFail
        expr: |
          sum by (protocol) (rate(actor_ask_duration_seconds_count{code!="ok"}[5m]))
            / sum by (protocol) (rate(actor_ask_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the asks to {{ $labels.protocol }} fail.'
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
          summary: 'Handlers of {{ $labels.protocol }} fail again and again.'
      - alert: ActorRemindersFailed
        expr: sum by (entities) (actor_reminders_failed) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} reminders of {{ $labels.entities }} have failed and are not tried again.'
      - alert: ActorWorkflowRunsStuck
        # One node reports all runs. The range bridges the gap while another node takes that over.
        expr: max by (workflow) (max_over_time(actor_workflow_runs{state="stuck"}[3m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} runs of {{ $labels.workflow }} are stuck. Run "actor-ops workflows" to see why.'
      - alert: ActorEntitiesUnreadable
        expr: sum by (entities) (actor_entities_unreadable) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The program can not read the stored state of {{ $value }} {{ $labels.entities }}. Has a deploy been rolled back?'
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
          summary: '{{ $value }} entities of {{ $labels.entities }} can not be indexed, so some queries fail or lack fields.'
      - alert: ActorStoreNeedsUpgrade
        expr: max by (entities) (actor_store_needs_upgrade) > 0
        # The wait leaves time for a rollback.
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: 'The store of {{ $labels.entities }} is not upgraded. Run "actor-ops upgrade" once you will not roll back.'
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
          summary: 'Messages are lost: {{ $labels.reason }}.'
      - alert: ActorEventLoopBlocked
        expr: actor_event_loop_delay_seconds > 0.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Something blocks the event loop of {{ $labels.instance }} for {{ $value | humanizeDuration }}.'
      - alert: ActorSendQueueLong
        expr: actor_send_queue_bytes > 16 * 1024 * 1024
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanize1024 }}B wait on {{ $labels.instance }} for {{ $labels.peer }}.'
      - alert: ActorDiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(actor_raft_write_duration_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write.'
