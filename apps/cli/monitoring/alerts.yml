# Prometheus alert rules for a scrape job named "conclave". docs/monitoring.md explains what to do about each alert.
groups:
  - name: conclave-deployment
    rules:
      - alert: ConclaveUnreachable
        expr: up{job="conclave"} == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "Prometheus cannot read the metrics." }
      - alert: ConclaveNotReady
        expr: xmtp_backend_ready == 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The deployment is not serving." }
      - alert: ConclaveShardDown
        expr: conclave_shard_up == 0
        for: 10m
        labels: { severity: critical }
        annotations: { summary: "Shard {{ $labels.shard }} is not responding." }
      - alert: ConclavePublishesPaused
        expr: conclave_shard_paused == 1
        for: 7m # A Worker repeats a shard's report for five minutes, even if the pause took a second.
        labels: { severity: critical }
        annotations: { summary: "A reshard has paused publishes on shard {{ $labels.shard }}." }
      - alert: ConclaveShardHalfFull
        expr: conclave_shard_storage_bytes / on (job, instance) group_left conclave_shard_capacity_bytes >= 0.5
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "Shard {{ $labels.shard }} is half full." }
      - alert: ConclaveShardAlmostFull
        expr: conclave_shard_storage_bytes / on (job, instance) group_left conclave_shard_capacity_bytes >= 0.8
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "Shard {{ $labels.shard }} is 80 % full." }
      - alert: ConclaveShardFillingFast
        expr: predict_linear(conclave_shard_storage_bytes[6h], 7 * 86400) > on (job, instance) group_left conclave_shard_capacity_bytes
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "Shard {{ $labels.shard }} will be full within a week." }
      - alert: ConclaveNeedsMoreShards
        expr: conclave_more_shards_advised == 1
        for: 6h
        labels: { severity: warning }
        annotations: { summary: "Shard {{ $labels.shard }} is still 40 % full even though archiving is keeping up." }
      - alert: ConclaveArchiveBehind
        expr: conclave_archive_lag_seconds > 3600
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "Archiving is falling behind on shard {{ $labels.shard }}." }
      - alert: ConclaveArchiveAlmostFull
        expr: conclave_archive_bytes / on (job, instance) group_left () (conclave_archive_capacity_bytes > 0) >= 0.8
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The archive of shard {{ $labels.shard }} is 80 % full." }
      - alert: ConclaveBoundaryStuck
        expr: changes(conclave_closed_boundary_sequence_id[5m]) == 0 and conclave_last_sequence_id > conclave_closed_boundary_sequence_id
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "A shard is not finishing its publishes." }

  # These use the counters of one process. On Cloudflare, each scrape may reach another process, so remove this group.
  - name: conclave-process
    rules:
      - alert: ConclaveInternalErrors
        expr: sum by (job) (increase(grpc_server_handled_total{job="conclave",grpc_code=~"Internal|DataLoss"}[10m])) > 0
        for: 0m
        labels: { severity: warning }
        annotations: { summary: "Calls are failing an internal check." }
      - alert: ConclaveCallsFailing
        expr: sum by (job) (rate(grpc_server_handled_total{job="conclave",grpc_type="unary",grpc_code=~"Unavailable|DeadlineExceeded"}[5m])) / sum by (job) (rate(grpc_server_handled_total{grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: { severity: critical }
        annotations: { summary: "More than 5 % of calls are failing or timing out." }
      - alert: ConclavePublishesRejected
        expr: sum by (job, reason) (rate(xmtp_publish_rejections_total[5m])) > 1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "More than one publish a second is invalid." }
      - alert: ConclaveStreamsFailing
        expr: sum by (job, reason) (rate(xmtp_stream_ended_total{reason=~"capacity|tailer|database"}[5m])) > 0.1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The server keeps ending streams." }
      - alert: ConclaveWalletChecksFailing
        expr: rate(xmtp_scw_verifications_total{result="error"}[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "Wallet signatures cannot be verified." }
      - alert: ConclaveKeySetFailing
        expr: increase(xmtp_auth_jwks_refresh_total{result="error"}[10m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The key set cannot be fetched." }
      - alert: ConclaveCallersLimited
        expr: sum by (job, category) (rate(xmtp_rate_limit_rejections_total[5m])) > 1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "More than one call a second exceeds a rate limit." }
