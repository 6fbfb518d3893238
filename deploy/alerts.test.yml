# promtool test rules alerts.test.yml
# Each alert fires for the job `everview-ill`, and not for `everview-well`.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'up{job="everview-ill",instance="a"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewNodeUnreachable
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "a gives no metrics" }
  - interval: 1m
    input_series:
      - { series: 'everview_store_up{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_store_up{job="everview-ill",instance="a"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewStoreAway
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "a does not reach the shared log" }
  - interval: 1m
    input_series:
      - { series: 'everview_ready{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_ready{job="everview-ill",instance="a"}', values: 0x40 }
      - { series: 'everview_store_up{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_store_up{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewNotReady
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "a is not ready" }
  - interval: 1m
    input_series:
      - { series: 'everview_leader{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_leader{job="everview-ill",instance="a"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill }
            exp_annotations: { summary: "No node of everview-ill takes writes" }
  - interval: 1m
    input_series:
      - { series: 'everview_nodes_down{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_nodes_down{job="everview-ill",instance="a"}', values: 1x40 }
      - { series: 'everview_store_up{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_store_up{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewNodesDown
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "Nodes of everview-ill have fallen silent" }
  - interval: 1m
    input_series:
      - { series: 'everview_epoch{job="everview-well",instance="a"}', values: 3x10 4x30 }
      - { series: 'everview_epoch{job="everview-ill",instance="a"}', values: 3+1x40 }
      - { series: 'everview_epoch{job="everview-scaled",instance="a"}', values: 3+1x40 }
      - { series: 'everview_nodes{job="everview-scaled",instance="a"}', values: 3+1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewFrequentFailovers
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "The epoch of everview-ill keeps changing" }
  - interval: 1m
    input_series:
      - { series: 'everview_zones{job="everview-well",instance="a"}', values: 2x40 }
      - { series: 'everview_zones{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewOneZone
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "All running nodes of everview-ill are in one zone" }
  - interval: 1m
    input_series:
      - { series: 'everview_store_server_up{job="everview-well",instance="a",server="db2"}', values: 1x40 }
      - { series: 'everview_store_server_up{job="everview-ill",instance="a",server="db2"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewStoreServerDown
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, server: db2 }
            exp_annotations: { summary: "The server db2 of the log of everview-ill is down" }
  - interval: 1m
    input_series:
      - { series: 'everview_store_second_copy{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_store_second_copy{job="everview-ill",instance="a"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewNoSecondCopy
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "Writes to everview-ill have no second copy" }
  - interval: 1m
    input_series:
      - { series: 'everview_store_timeline{job="everview-well",instance="a"}', values: 2x40 }
      - { series: 'everview_store_timeline{job="everview-ill",instance="a"}', values: 1x25 2x15 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewStorePromoted
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "A replica of the log of everview-ill was promoted" }
  - interval: 1m
    input_series:
      - { series: 'everview_nodes_unreported{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_nodes_unreported{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewLossesUnknown
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "everview-ill may have lost writes in a promotion" }
  - interval: 1m
    input_series:
      - { series: 'everview_lost_files{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_lost_files{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewEventsLost
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "a has events that the shared log has lost" }
  - interval: 1m
    input_series:
      - { series: 'everview_differing_digests{job="everview-well",instance="a"}', values: 1x5 0x35 }
      - { series: 'everview_differing_digests{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewDigestsDiffer
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "a has other views than another node" }
  - interval: 1m
    input_series:
      - { series: 'everview_failed_requests_total{job="everview-well",instance="a",status="503"}', values: 0+1x40 }
      - { series: 'everview_failed_requests_total{job="everview-ill",instance="a",status="503"}', values: 0+10x40 }
      - { series: 'everview_requests_total{job="everview-well",instance="a"}', values: 0+100x40 }
      - { series: 'everview_requests_total{job="everview-ill",instance="a"}', values: 0+100x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewRequestsFail
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "Over 5% of the requests to a fail" }
  - interval: 1m
    input_series:
      - { series: 'everview_failed_requests_total{job="everview-well",instance="a",status="422"}', values: 0+10x40 }
      - { series: 'everview_failed_requests_total{job="everview-ill",instance="a",status="422"}', values: 0+50x40 }
      - { series: 'everview_requests_total{job="everview-well",instance="a"}', values: 0+100x40 }
      - { series: 'everview_requests_total{job="everview-ill",instance="a"}', values: 0+100x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewRequestsRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "a refuses over 25% of its requests" }
  - interval: 1m
    input_series:
      - { series: 'everview_slow_requests_total{job="everview-well",instance="a"}', values: 0+1x40 }
      - { series: 'everview_slow_requests_total{job="everview-ill",instance="a"}', values: 0+10x40 }
      - { series: 'everview_requests_total{job="everview-well",instance="a"}', values: 0+100x40 }
      - { series: 'everview_requests_total{job="everview-ill",instance="a"}', values: 0+100x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewRequestsSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "Over 5% of the requests to a are slow" }
  - interval: 1m
    input_series:
      - { series: 'everview_disk_free_bytes{job="everview-well",instance="a"}', values: 11x40 }
      - { series: 'everview_disk_free_bytes{job="everview-ill",instance="a"}', values: 9x40 }
      - { series: 'everview_disk_size_bytes{job="everview-well",instance="a"}', values: 100x40 }
      - { series: 'everview_disk_size_bytes{job="everview-ill",instance="a"}', values: 100x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewDiskLow
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "a has less than 10% of its disk left" }
  - interval: 1m
    input_series:
      - { series: 'everview_memory_bytes{job="everview-well",instance="a"}', values: 89x40 }
      - { series: 'everview_memory_bytes{job="everview-ill",instance="a"}', values: 91x40 }
      - { series: 'everview_memory_limit_bytes{job="everview-well",instance="a"}', values: 100x40 }
      - { series: 'everview_memory_limit_bytes{job="everview-ill",instance="a"}', values: 100x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewMemoryHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "a uses over 90% of its memory" }
  - interval: 1m
    input_series:
      - { series: 'everview_views_lag{job="everview-well",instance="a"}', values: 900x40 }
      - { series: 'everview_views_lag{job="everview-ill",instance="a"}', values: 20000x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewViewsLag
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "The views of a are behind the log" }
  - interval: 1m
    input_series:
      - { series: 'everview_views_budget_ratio{job="everview-well",instance="a"}', values: 0.6x40 }
      - { series: 'everview_views_budget_ratio{job="everview-ill",instance="a"}', values: 0.74x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewViewsNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "The views of a use over 70% of a budget" }
  - interval: 1m
    input_series:
      - { series: 'everview_views_full_refusals_total{job="everview-well",instance="a"}', values: 7x40 }
      - { series: 'everview_views_full_refusals_total{job="everview-ill",instance="a"}', values: 7x20 9x20 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewWritesRefused
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "The views of a have no room for some writes" }
  - interval: 1m
    input_series:
      - { series: 'everview_failed_views{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_failed_views{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewViewFailed
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "A view of a has outgrown its budget" }
  - interval: 1m
    input_series:
      - { series: 'everview_quarantined_events{job="everview-well",instance="a"}', values: 7x40 }
      - { series: 'everview_quarantined_events{job="everview-ill",instance="a"}', values: 7x20 9x20 }
      - { series: 'everview_ready{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_ready{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewEventsQuarantined
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "Views of everview-ill refuse new events" }
  - interval: 1m
    input_series:
      - { series: 'everview_slices_closed{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_slices_closed{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewSlicesClosed
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill }
            exp_annotations: { summary: "Errors close streams of everview-ill to their users" }
  - interval: 1m
    input_series:
      - { series: 'everview_all_slices_closed{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_all_slices_closed{job="everview-well",instance="b"}', values: 0x40 }
      - { series: 'everview_all_slices_closed{job="everview-ill",instance="a"}', values: 1x40 }
      - { series: 'everview_all_slices_closed{job="everview-ill",instance="b"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewAllSlicesClosed
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill }
            exp_annotations: { summary: "No node of everview-ill gives users their streams" }
  - interval: 1m
    input_series:
      - { series: 'everview_reaction_work{job="everview-well",instance="a",reaction="mail",state="failed"}', values: 0x40 }
      - { series: 'everview_reaction_work{job="everview-ill",instance="a",reaction="mail",state="failed"}', values: 2x40 }
      - { series: 'everview_reaction_stopped{job="everview-well",instance="a",reaction="mail"}', values: 0x40 }
      - { series: 'everview_reaction_stopped{job="everview-ill",instance="a",reaction="mail"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewReactionStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, reaction: mail }
            exp_annotations: { summary: "The reaction mail waits for an operator" }
  - interval: 1m
    input_series:
      - { series: 'everview_reaction_work{job="everview-well",instance="a",reaction="mail",state="retrying"}', values: 0x40 1x40 }
      - { series: 'everview_reaction_work{job="everview-ill",instance="a",reaction="mail",state="retrying"}', values: 0x5 1x75 }
    alert_rule_test:
      - eval_time: 75m
        alertname: EverviewReactionStuck
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, reaction: mail }
            exp_annotations: { summary: "The reaction mail waits for an operator" }
  - interval: 1m
    input_series:
      - { series: 'everview_region_apart{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_region_apart{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewRegionApart
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "a gets no events of the other region" }
  - interval: 1m
    input_series:
      - { series: 'everview_regions_differ{job="everview-well",instance="a"}', values: 1x5 0x34 }
      - { series: 'everview_regions_differ{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewRegionsDiffer
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "a has other definitions or rows than the other region" }
  - interval: 1m
    input_series:
      - { series: 'everview_open_conflicts{job="everview-well",instance="a"}', values: 1x5 0x34 }
      - { series: 'everview_open_conflicts{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewConflictsOpen
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill }
            exp_annotations: { summary: "Conflicts between the regions are open" }
  - interval: 1m
    input_series:
      - { series: 'everview_region_unerased_streams{job="everview-well",instance="a"}', values: 1x5 0x34 }
      - { series: 'everview_region_unerased_streams{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewErasureNotInOtherRegion
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "The other region still has streams that a has erased" }
  - interval: 1m
    input_series:
      - { series: 'everview_certificate_expiry_timestamp_seconds{job="everview-well",instance="a"}', values: 1300000x40 }
      - { series: 'everview_certificate_expiry_timestamp_seconds{job="everview-ill",instance="a"}', values: 1200000x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "The certificate of a ends within two weeks" }
  - interval: 1m
    input_series:
      - { series: 'everview_source_current{job="everview-well",instance="a"}', values: 1x40 }
      - { series: 'everview_source_current{job="everview-ill",instance="a"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewSourceBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "a lacks the latest changes of its database" }
  - interval: 1m
    input_series:
      - { series: 'everview_source_stopped{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_source_stopped{job="everview-ill",instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewSourceStopped
        exp_alerts:
          - exp_labels: { severity: critical, job: everview-ill, instance: a }
            exp_annotations: { summary: "a has stopped reading its database, or one of its tables" }
  - interval: 1m
    input_series:
      - { series: 'everview_source_retained_wal_bytes{job="everview-well",instance="a"}', values: 1000x40 }
      - { series: 'everview_source_retained_wal_bytes{job="everview-ill",instance="a"}', values: 900000000x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewSourceRetainsWal
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "The database keeps much WAL for a" }
  - interval: 1m
    input_series:
      - { series: 'everview_log_size_bytes{job="everview-well",instance="a"}', values: 0+9x500 }
      - { series: 'everview_disk_free_bytes{job="everview-well",instance="a"}', values: 100000x500 }
      - { series: 'everview_log_size_bytes{job="everview-ill",instance="a"}', values: 0+11x500 }
      - { series: 'everview_disk_free_bytes{job="everview-ill",instance="a"}', values: 100000x500 }
    alert_rule_test:
      - eval_time: 8h
        alertname: EverviewLogGrowsFast
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a }
            exp_annotations: { summary: "At this rate, the log of a fills its disk within a week" }
  - interval: 1m
    input_series:
      - { series: 'everview_compaction_failed{job="everview-well",instance="a"}', values: 0x40 }
      - { series: 'everview_compaction_failed{job="everview-ill",instance="a"}', values: 1x40 }
      - { series: 'everview_compaction_blocked{job="everview-ill",instance="a",view="totals"}', values: 1x40 }
      - { series: 'everview_compaction_failed{job="everview-ill",instance="b"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: EverviewCompactionBlocked
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: a, view: totals }
            exp_annotations: { summary: "The view totals keeps a from compacting its log" }
      - eval_time: 30m
        alertname: EverviewCompactionFailed
        exp_alerts:
          - exp_labels: { severity: warning, job: everview-ill, instance: b }
            exp_annotations: { summary: "b could not compact its log" }
