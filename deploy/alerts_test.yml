# For promtool test rules. The tests of package monitor check the other alerts, on the metrics of instances with real faults.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="app",instance="n0"}', values: "1 1 0x10" }
      - { series: 'up{job="other",instance="db"}', values: "1 1 0x10" }
      - { series: 'sheaf_members{job="app",instance="n0"}', values: "3 3 stale" }
      - { series: 'sheaf_problems{job="app",instance="n1",kind="certificate"}', values: "1x10" }
      - { series: 'sheaf_buffer_bytes{job="app",instance="n1",buffer="backlog"}', values: "0+10x10" }
      - { series: 'sheaf_buffer_limit_bytes{job="app",instance="n1",buffer="backlog"}', values: "100x10" }
      - { series: 'sheaf_events_rejected_total{job="app",instance="n1"}', values: "0x5 7x5" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="SheafMemberDown",instance="n0"}', value: 1 }
          - { labels: '{alertname="SheafProblem",instance="n1"}', value: 1 }
          - { labels: '{alertname="SheafBacklogFilling",instance="n1"}', value: 1 }
          - { labels: '{alertname="SheafEventsRejected",instance="n1"}', value: 1 }
  - name: an old call, a busy type, a pause, and timers that are late for long or for a moment
    interval: 1m
    input_series:
      - { series: 'sheaf_calls_oldest_seconds{instance="n0",type="Order.charge"}', values: "0+60x20" }
      - { series: 'sheaf_calls_paused{instance="n0",type="Order.charge"}', values: "0x20" }
      - { series: 'sheaf_calls_oldest_seconds{instance="n0",type="Order.ship"}', values: "30x20" }
      - { series: 'sheaf_calls_paused{instance="n0",type="Order.ship"}', values: "0x20" }
      - { series: 'sheaf_calls_oldest_seconds{instance="n0",type="Order.mail"}', values: "0+60x20" }
      - { series: 'sheaf_calls_paused{instance="n0",type="Order.mail"}', values: "1x20" }
      - { series: 'sheaf_timers_overdue_seconds{instance="n0"}', values: "0x17 3600 0 0" }
      - { series: 'sheaf_timers_overdue_seconds{instance="n1"}', values: "0+60x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
      - expr: count by (alertname, instance, type) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="SheafCallsOld",instance="n0",type="Order.charge"}', value: 1 }
          - { labels: '{alertname="SheafCallsPaused",instance="n0",type="Order.mail"}', value: 1 }
          - { labels: '{alertname="SheafTimersLate",instance="n1"}', value: 1 }
  - name: a backup that has stopped, and one that follows
    interval: 1m
    input_series:
      - { series: 'sheaf_backup_age_seconds{instance="n0"}', values: "0+60x5" }
      - { series: 'sheaf_backup_age_seconds{instance="n1"}', values: "1x5" }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="SheafBackupOld",instance="n0"}', value: 1 }
  - name: senders that wait for long, and for moments
    interval: 1m
    input_series:
      - { series: 'sheaf_held_seconds{instance="n0"}', values: "0+60x5" }
      - { series: 'sheaf_held_seconds{instance="n1"}', values: "2x5" }
    promql_expr_test:
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="SheafSendersHeld",instance="n0",severity="critical"}', value: 1 }
  - name: much work that waits for a fix, a little, and letters
    interval: 1m
    input_series:
      - { series: 'sheaf_problems{instance="n0",kind="kept"}', values: "1x7" }
      - { series: 'sheaf_kept_bytes{instance="n0"}', values: "40000000x7" }
      - { series: 'sheaf_problems{instance="n1",kind="kept"}', values: "1x7" }
      - { series: 'sheaf_kept_bytes{instance="n1"}', values: "400x7" }
      - { series: 'sheaf_problems{instance="n2",kind="letters"}', values: "1x7" }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="SheafWorkWaits",instance="n0"}', value: 1 }
          - { labels: '{alertname="SheafWaitingWorkFilling",instance="n0"}', value: 1 }
          - { labels: '{alertname="SheafWorkWaits",instance="n1"}', value: 1 }
          - { labels: '{alertname="SheafDeadLetters",instance="n2"}', value: 1 }
