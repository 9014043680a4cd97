# Alert rules for fastblock. Each cluster is one job, whose name begins with "fastblock".
# Only the leading monitor has the metrics of the cluster. last_over_time keeps an alert up while the leader changes.
groups:
  - name: fastblock
    rules:
      - alert: FastblockHealthError
        expr: max by (job, code) (last_over_time(fastblock_mon_health{level="err"}[45s])) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.code }}: I/O fails or data is in danger"
          description: "'fastblock health' and the status page say what is wrong, and what to do."

      - alert: FastblockHealthWarning
        expr: max by (job, code) (last_over_time(fastblock_mon_health{level="warn"}[45s])) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.code }}: the cluster needs attention"
          description: "'fastblock health' and the status page say what is wrong, and what to do."

      # These faults come and go, often too quickly for the alert above.
      - alert: FastblockHalfFailure
        expr: max by (job, code) (max_over_time(fastblock_mon_health{code=~"OSD_(HUNG|SLOW|LAGGING|FLAPPING)|LARGE_PACKETS_LOST|(CLIENT|OWNER)_CUT_OFF"}[10m])) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.code }}: a disk, a host or a link has failed by half"
          description: "The cluster works around it. 'fastblock health' and 'fastblock events' name it."

      - alert: FastblockKeyProgramHung
        expr: max by (job) (max_over_time(fastblock_mon_health{code="KEY_PROGRAM_HUNG"}[10m])) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The key program of an encrypted image has given no answer"
          description: "The image does not open meanwhile, and its I/O waits or fails. Check the key server."

      - alert: FastblockNoLeader
        expr: count by (job) (fastblock_mon_leader) unless count by (job) (fastblock_mon_health_status)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No monitor leads and reports the health of the cluster"
          description: "Start the monitors that are down. Check that Prometheus reaches all of them."

      - alert: FastblockNoMonitor
        expr: absent(fastblock_mon_leader)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus hears no monitor"
          description: "Start the monitors. Check their metrics_address, and the token."

      - alert: FastblockServerSilent
        expr: up{job=~"fastblock.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} gives no metrics"
          description: "Start the server. If it runs, check the network to it, and the token."

      - alert: FastblockImageStalled
        expr: max by (job, image) (last_over_time(fastblock_mon_image_stalled[45s])) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The I/O of {{ $labels.image }} does not end"
          description: "See 'fastblock health'. If that is fine, check the network from the client to the OSDs."

      - alert: FastblockSlowWrites
        expr: histogram_quantile(0.99, sum by (job, osd, le) (rate(fastblock_osd_write_latency_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One write in a hundred takes more than 100 ms at osd.{{ $labels.osd }}"
          description: "See 'fastblock top osds --sort latency'. The cause may be a disk of another replica."

      - alert: FastblockPoolFillsUp
        expr: min by (job, pool) (predict_linear(fastblock_mon_pool_available_bytes[6h], 2 * 86400) and fastblock_mon_pool_available_bytes) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "At this rate pool {{ $labels.pool }} is full within two days"
          description: "Add OSDs, or remove snapshots or images: see docs/operate/full.md."

      - alert: FastblockDamagedWrites
        expr: sum by (job, osd) (increase(fastblock_osd_checksum_mismatches_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Writes arrive damaged at osd.{{ $labels.osd }}"
          description: "They were refused and sent again. Check cables, network cards and memory."

      - alert: FastblockBackupLate
        expr: max by (job, volume, repo) (last_over_time(fastblock_mon_backup_late{side!="standby"}[45s])) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The backups of {{ $labels.volume }} in {{ $labels.repo }} are late"
          description: "Newer writes would be lost with the cluster. 'fastblock health' names the cause."

      - alert: FastblockMirrorLate
        expr: max by (job, volume, repo) (last_over_time(fastblock_mon_backup_late{side="standby"}[45s])) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The mirror of {{ $labels.volume }} from {{ $labels.repo }} is late"
          description: "A promotion would lose newer writes. See 'fastblock health' at both sites."

      - alert: FastblockMirrorSplit
        expr: max by (job) (last_over_time(fastblock_mon_health{code="MIRROR_SPLIT"}[45s])) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A mirrored volume has diverged between sites"
          description: "Choose one site, and run 'fastblock mirror rejoin' at the other."
