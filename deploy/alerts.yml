# docs/operate/runbook.md says what each alert means, and what to do.
groups:
  - name: everview
    rules:
      - alert: EverviewNodeUnreachable
        expr: up{job=~"everview.*"} == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} gives no metrics" }
      - alert: EverviewStoreAway
        expr: everview_store_up == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} does not reach the shared log" }
      - alert: EverviewNotReady
        expr: everview_ready == 0 and everview_store_up == 1
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is not ready" }
      - alert: EverviewNoLeader
        expr: max by (job) (everview_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "No node of {{ $labels.job }} takes writes" }
      - alert: EverviewNodesDown
        expr: max by (job) (everview_nodes_down and everview_store_up == 1) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Nodes of {{ $labels.job }} have fallen silent" }
      - alert: EverviewFrequentFailovers
        # Each node that joins raises the epoch too.
        expr: >-
          max by (job) (changes(everview_epoch[15m])) > 5
          unless max by (job) (changes(everview_nodes[15m])) > 0
        labels: { severity: warning }
        annotations: { summary: "The epoch of {{ $labels.job }} keeps changing" }
      - alert: EverviewOneZone
        expr: max by (job) (everview_zones) == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "All running nodes of {{ $labels.job }} are in one zone" }
      - alert: EverviewStoreServerDown
        expr: max by (job, server) (everview_store_server_up) == 0
        labels: { severity: warning }
        annotations: { summary: "The server {{ $labels.server }} of the log of {{ $labels.job }} is down" }
      - alert: EverviewNoSecondCopy
        expr: max by (job) (everview_store_second_copy) == 0
        labels: { severity: warning }
        annotations: { summary: "Writes to {{ $labels.job }} have no second copy" }
      - alert: EverviewStorePromoted
        expr: max by (job) (changes(everview_store_timeline[15m])) > 0
        labels: { severity: warning }
        annotations: { summary: "A replica of the log of {{ $labels.job }} was promoted" }
      - alert: EverviewLossesUnknown
        expr: max by (job) (everview_nodes_unreported) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.job }} may have lost writes in a promotion" }
      - alert: EverviewEventsLost
        expr: everview_lost_files > 0
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} has events that the shared log has lost" }
      - alert: EverviewDigestsDiffer
        expr: everview_differing_digests > 0
        for: 15m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} has other views than another node" }
      - alert: EverviewRequestsFail
        expr: >-
          sum by (job, instance) (rate(everview_failed_requests_total{status=~"5.."}[5m]))
          / sum by (job, instance) (rate(everview_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "Over 5% of the requests to {{ $labels.instance }} fail" }
      - alert: EverviewRequestsRefused
        expr: >-
          sum by (job, instance) (rate(everview_failed_requests_total{status=~"400|401|403|409|413|415|421|422|429"}[5m]))
          / sum by (job, instance) (rate(everview_requests_total[5m])) > 0.25
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} refuses over 25% of its requests" }
      - alert: EverviewRequestsSlow
        expr: rate(everview_slow_requests_total[5m]) / rate(everview_requests_total[5m]) > 0.05
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "Over 5% of the requests to {{ $labels.instance }} are slow" }
      - alert: EverviewDiskLow
        expr: everview_disk_free_bytes / everview_disk_size_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has less than 10% of its disk left" }
      - alert: EverviewLogGrowsFast
        expr: (everview_log_size_bytes - everview_log_size_bytes offset 6h) * 4 * 7 > everview_disk_free_bytes
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "At this rate, the log of {{ $labels.instance }} fills its disk within a week" }
      - alert: EverviewCompactionBlocked
        expr: everview_compaction_blocked == 1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The view {{ $labels.view }} keeps {{ $labels.instance }} from compacting its log" }
      - alert: EverviewCompactionFailed
        expr: everview_compaction_failed == 1 unless ignoring (view) everview_compaction_blocked
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} could not compact its log" }
      - alert: EverviewMemoryHigh
        expr: everview_memory_bytes / everview_memory_limit_bytes > 0.9
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} uses over 90% of its memory" }
      - alert: EverviewViewsLag
        expr: everview_views_lag > 10000
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The views of {{ $labels.instance }} are behind the log" }
      - alert: EverviewViewsNearlyFull
        expr: everview_views_budget_ratio > 0.7
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The views of {{ $labels.instance }} use over 70% of a budget" }
      - alert: EverviewWritesRefused
        expr: increase(everview_views_full_refusals_total[15m]) > 0
        labels: { severity: warning }
        annotations: { summary: "The views of {{ $labels.instance }} have no room for some writes" }
      - alert: EverviewViewFailed
        expr: everview_failed_views > 0
        labels: { severity: critical }
        annotations: { summary: "A view of {{ $labels.instance }} has outgrown its budget" }
      - alert: EverviewEventsQuarantined
        expr: >-
          max by (job) (delta(everview_quarantined_events[15m])) > 0
          and min by (job) (min_over_time(everview_ready[15m])) == 1
        labels: { severity: warning }
        annotations: { summary: "Views of {{ $labels.job }} refuse new events" }
      - alert: EverviewSlicesClosed
        expr: max by (job) (everview_slices_closed) == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Errors close streams of {{ $labels.job }} to their users" }
      - alert: EverviewAllSlicesClosed
        expr: min by (job) (everview_all_slices_closed) == 1
        labels: { severity: critical }
        annotations: { summary: "No node of {{ $labels.job }} gives users their streams" }
      - alert: EverviewReactionStuck
        expr: >-
          max by (job, reaction) (everview_reaction_work{state="failed"}) > 0
          or max by (job, reaction) (everview_reaction_stopped) > 0
          or max by (job, reaction) (everview_reaction_skipped_rows) > 0
          or max by (job, reaction) (min_over_time(everview_reaction_paused[1h])) > 0
          or max by (job, reaction) (min_over_time(everview_reaction_work{state="retrying"}[1h])) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The reaction {{ $labels.reaction }} waits for an operator" }
      - alert: EverviewSourceBehind
        expr: everview_source_current == 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} lacks the latest changes of its database" }
      - alert: EverviewSourceStopped
        expr: everview_source_stopped == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} has stopped reading its database, or one of its tables" }
      - alert: EverviewSourceRetainsWal
        expr: everview_source_retained_wal_bytes > 512 * 2^20
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The database keeps much WAL for {{ $labels.instance }}" }
      - alert: EverviewRegionApart
        expr: everview_region_apart == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} gets no events of the other region" }
      - alert: EverviewRegionsDiffer
        expr: everview_regions_differ == 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has other definitions or rows than the other region" }
      - alert: EverviewConflictsOpen
        expr: max by (job) (everview_open_conflicts) > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "Conflicts between the regions are open" }
      - alert: EverviewErasureNotInOtherRegion
        expr: everview_region_unerased_streams > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The other region still has streams that {{ $labels.instance }} has erased" }
      - alert: EverviewCertificateEnds
        expr: everview_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations: { summary: "The certificate of {{ $labels.instance }} ends within two weeks" }
