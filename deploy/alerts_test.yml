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
