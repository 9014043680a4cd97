# For 'promtool test rules': each alert fires when it should, and stays quiet before, afterwards, and beside it.
rule_files:
  - ../../../Roles/Setup/files/monitoring/fastblock-alerts.yml
evaluation_interval: 30s

tests:
  - name: an error fires after a minute, a warning is none
    interval: 30s
    input_series:
      - series: 'fastblock_mon_health{job="fastblock", instance="a", code="OSD_FULL", level="err"}'
        values: '0x3 1x5 0x9'
      - series: 'fastblock_mon_health{job="fastblock", instance="a", code="OSD_DOWN", level="warn"}'
        values: '1x20'
    alert_rule_test:
      - { eval_time: 1m, alertname: FastblockHealthError, exp_alerts: [] }
      - { eval_time: 2m30s, alertname: FastblockHealthError, exp_alerts: [] }
      - { eval_time: 6m, alertname: FastblockHealthError, exp_alerts: [] }
      - eval_time: 3m
        alertname: FastblockHealthError
        exp_alerts:
          - exp_labels: { severity: "critical", job: "fastblock", code: "OSD_FULL" }
            exp_annotations:
              summary: "OSD_FULL: I/O fails or data is in danger"
              description: "'fastblock health' and the status page say what is wrong, and what to do."

  - name: a half failure fires although it lasts for a minute only
    interval: 30s
    input_series:
      - series: 'fastblock_mon_health{job="fastblock", instance="a", code="OSD_SLOW", level="warn"}'
        values: '0x3 1x1 0x40'
      - series: 'fastblock_mon_health{job="fastblock", instance="a", code="OSD_DOWN", level="warn"}'
        values: '1x40'
    alert_rule_test:
      - { eval_time: 2m30s, alertname: FastblockHalfFailure, exp_alerts: [] }
      - { eval_time: 14m, alertname: FastblockHalfFailure, exp_alerts: [] }
      - eval_time: 5m
        alertname: FastblockHalfFailure
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", code: "OSD_SLOW" }
            exp_annotations:
              summary: "OSD_SLOW: a disk, a host or a link has failed by half"
              description: "The cluster works around it. 'fastblock health' and 'fastblock events' name it."

  - name: a key program that hangs is no fault that the cluster works around
    interval: 30s
    input_series:
      - series: 'fastblock_mon_health{job="fastblock", instance="a", code="KEY_PROGRAM_HUNG", level="warn"}'
        values: '0x3 1x1 0x40'
    alert_rule_test:
      - { eval_time: 5m, alertname: FastblockHalfFailure, exp_alerts: [] }
      - { eval_time: 14m, alertname: FastblockKeyProgramHung, exp_alerts: [] }
      - eval_time: 5m
        alertname: FastblockKeyProgramHung
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock" }
            exp_annotations:
              summary: "The key program of an encrypted image has given no answer"
              description: "The image does not open meanwhile, and its I/O waits or fails. Check the key server."

  - name: a warning outlasts a change of the leader, a note is none
    interval: 30s
    input_series:
      - series: 'fastblock_mon_health{job="fastblock", instance="a", code="OSD_DOWN", level="warn"}'
        values: '1x5 stale'
      - series: 'fastblock_mon_health{job="fastblock", instance="b", code="OSD_DOWN", level="warn"}'
        values: '_x7 1x6 0x9'
      - series: 'fastblock_mon_health{job="fastblock", instance="a", code="PG_MISPLACED", level="info"}'
        values: '1x30'
    alert_rule_test:
      - { eval_time: 4m, alertname: FastblockHealthWarning, exp_alerts: [] }
      - { eval_time: 9m, alertname: FastblockHealthWarning, exp_alerts: [] }
      - eval_time: 5m30s
        alertname: FastblockHealthWarning
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", code: "OSD_DOWN" }
            exp_annotations:
              summary: "OSD_DOWN: the cluster needs attention"
              description: "'fastblock health' and the status page say what is wrong, and what to do."

  - name: monitors without a leader, beside a cluster that has one
    interval: 30s
    input_series:
      - series: 'fastblock_mon_leader{job="fastblock", instance="a"}'
        values: '1x3 0x5 1x9'
      - series: 'fastblock_mon_health_status{job="fastblock", instance="a"}'
        values: '0x3 stale _x5 0x9'
      - series: 'fastblock_mon_leader{job="fastblock-2", instance="b"}'
        values: '1x20'
      - series: 'fastblock_mon_health_status{job="fastblock-2", instance="b"}'
        values: '0x20'
    alert_rule_test:
      - { eval_time: 1m, alertname: FastblockNoLeader, exp_alerts: [] }
      - { eval_time: 2m30s, alertname: FastblockNoLeader, exp_alerts: [] }
      - { eval_time: 6m, alertname: FastblockNoLeader, exp_alerts: [] }
      - eval_time: 4m
        alertname: FastblockNoLeader
        exp_alerts:
          - exp_labels: { severity: "critical", job: "fastblock" }
            exp_annotations:
              summary: "No monitor leads and reports the health of the cluster"
              description: "Start the monitors that are down. Check that Prometheus reaches all of them."

  - name: no monitor is heard
    interval: 30s
    input_series:
      - series: 'fastblock_mon_leader{job="fastblock", instance="a"}'
        values: '0x3 stale _x7 1x9'
    alert_rule_test:
      - { eval_time: 1m, alertname: FastblockNoMonitor, exp_alerts: [] }
      - { eval_time: 3m, alertname: FastblockNoMonitor, exp_alerts: [] }
      - { eval_time: 7m, alertname: FastblockNoMonitor, exp_alerts: [] }
      - eval_time: 5m
        alertname: FastblockNoMonitor
        exp_alerts:
          - exp_labels: { severity: "critical" }
            exp_annotations:
              summary: "Prometheus hears no monitor"
              description: "Start the monitors. Check their metrics_address, and the token."

  - name: a silent server, and one of another product
    interval: 30s
    input_series:
      - series: 'up{job="fastblock", instance="a"}'
        values: '1x1 0x13 1x9'
      - series: 'up{job="node", instance="b"}'
        values: '0x30'
    alert_rule_test:
      - { eval_time: 5m, alertname: FastblockServerSilent, exp_alerts: [] }
      - { eval_time: 9m, alertname: FastblockServerSilent, exp_alerts: [] }
      - eval_time: 7m
        alertname: FastblockServerSilent
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", instance: "a" }
            exp_annotations:
              summary: "a gives no metrics"
              description: "Start the server. If it runs, check the network to it, and the token."

  - name: a stalled image, and one that stalls for a moment
    interval: 30s
    input_series:
      - series: 'fastblock_mon_image_stalled{job="fastblock", image="vol/a"}'
        values: '0x3 1x5 0x9'
      - series: 'fastblock_mon_image_stalled{job="fastblock", image="vol/b"}'
        values: '0x5 1 0x12'
    alert_rule_test:
      - { eval_time: 2m30s, alertname: FastblockImageStalled, exp_alerts: [] }
      - { eval_time: 6m, alertname: FastblockImageStalled, exp_alerts: [] }
      - eval_time: 3m
        alertname: FastblockImageStalled
        exp_alerts:
          - exp_labels: { severity: "critical", job: "fastblock", image: "vol/a" }
            exp_annotations:
              summary: "The I/O of vol/a does not end"
              description: "See 'fastblock health'. If that is fine, check the network from the client to the OSDs."

  - name: a slow OSD, a fast one and an idle one
    interval: 30s
    input_series:
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="0", le="0.1"}'
        values: '0+90x30 2800+100x30'
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="0", le="0.25"}'
        values: '0+100x61'
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="0", le="+Inf"}'
        values: '0+100x61'
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="1", le="0.1"}'
        values: '0+100x61'
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="1", le="0.25"}'
        values: '0+100x61'
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="1", le="+Inf"}'
        values: '0+100x61'
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="2", le="0.1"}'
        values: '5x61'
      - series: 'fastblock_osd_write_latency_seconds_bucket{job="fastblock", osd="2", le="+Inf"}'
        values: '5x61'
    alert_rule_test:
      - { eval_time: 9m, alertname: FastblockSlowWrites, exp_alerts: [] }
      - { eval_time: 25m, alertname: FastblockSlowWrites, exp_alerts: [] }
      - eval_time: 12m
        alertname: FastblockSlowWrites
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", osd: "0" }
            exp_annotations:
              summary: "One write in a hundred takes more than 100 ms at osd.0"
              description: "See 'fastblock top osds --sort latency'. The cause may be a disk of another replica."

  - name: a pool that fills fast, one that fills slowly, and figures of a former leader
    interval: 2m
    input_series:
      - series: 'fastblock_mon_pool_available_bytes{job="fastblock", instance="a", pool="fast"}'
        values: '100000-500x60'
      - series: 'fastblock_mon_pool_available_bytes{job="fastblock", instance="a", pool="slow"}'
        values: '100000-10x60'
      - series: 'fastblock_mon_pool_available_bytes{job="fastblock", instance="b", pool="slow"}'
        values: '100000-9000x3 stale'
    alert_rule_test:
      - { eval_time: 30m, alertname: FastblockPoolFillsUp, exp_alerts: [] }
      - eval_time: 2h
        alertname: FastblockPoolFillsUp
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", pool: "fast" }
            exp_annotations:
              summary: "At this rate pool fast is full within two days"
              description: "Add OSDs, or remove snapshots or images: see docs/operate/full.md."

  - name: a damaged write, and old ones
    interval: 2m
    input_series:
      - series: 'fastblock_osd_checksum_mismatches_total{job="fastblock", osd="0"}'
        values: '0x4 1x60'
      - series: 'fastblock_osd_checksum_mismatches_total{job="fastblock", osd="1"}'
        values: '7x65'
    alert_rule_test:
      - { eval_time: 6m, alertname: FastblockDamagedWrites, exp_alerts: [] }
      - { eval_time: 90m, alertname: FastblockDamagedWrites, exp_alerts: [] }
      - eval_time: 12m
        alertname: FastblockDamagedWrites
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", osd: "0" }
            exp_annotations:
              summary: "Writes arrive damaged at osd.0"
              description: "They were refused and sent again. Check cables, network cards and memory."

  - name: a late backup, a late mirror, one in time, and two primaries
    interval: 15s
    input_series:
      - series: 'fastblock_mon_backup_late{job="fastblock", volume="vol/a", repo="safe", side="primary"}'
        values: '1x40'
      - series: 'fastblock_mon_backup_late{job="fastblock", volume="vol/b", repo="safe", side="standby"}'
        values: '1x40'
      - series: 'fastblock_mon_backup_late{job="fastblock", volume="vol/c", repo="safe", side="primary"}'
        values: '0x40'
      - series: 'fastblock_mon_health{job="fastblock", code="MIRROR_SPLIT", level="warn"}'
        values: '0x16 1x24'
    alert_rule_test:
      - { eval_time: 3m, alertname: FastblockBackupLate, exp_alerts: [] }
      - eval_time: 8m
        alertname: FastblockBackupLate
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", volume: "vol/a", repo: "safe" }
            exp_annotations:
              summary: "The backups of vol/a in safe are late"
              description: "Newer writes would be lost with the cluster. 'fastblock health' names the cause."
      - { eval_time: 3m, alertname: FastblockMirrorLate, exp_alerts: [] }
      - eval_time: 8m
        alertname: FastblockMirrorLate
        exp_alerts:
          - exp_labels: { severity: "warning", job: "fastblock", volume: "vol/b", repo: "safe" }
            exp_annotations:
              summary: "The mirror of vol/b from safe is late"
              description: "A promotion would lose newer writes. See 'fastblock health' at both sites."
      - { eval_time: 3m, alertname: FastblockMirrorSplit, exp_alerts: [] }
      - eval_time: 8m
        alertname: FastblockMirrorSplit
        exp_alerts:
          - exp_labels: { severity: "critical", job: "fastblock" }
            exp_annotations:
              summary: "A mirrored volume has diverged between sites"
              description: "Choose one site, and run 'fastblock mirror rejoin' at the other."
