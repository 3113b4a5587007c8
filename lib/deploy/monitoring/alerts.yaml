# Alert rules for Prometheus. They expect a scrape job with the name "zookeeper" for the servers, and
# "zookeeper-backup" for zkpeer backup. They know the names of ZooKeeper 3.9 and those of 3.10.
groups:
  - name: zookeeper
    rules:
      - alert: ZooKeeperDown
        expr: up{job="zookeeper"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The server does not answer. Read its log.
      - alert: ZooKeeperNotServing
        expr: up{job="zookeeper"} == 1 unless znode_count{job="zookeeper"}
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The server has no quorum or is syncing. Run zkpeer status.
      - alert: ZooKeeperFollowerMissing
        expr: synced_followers{job="zookeeper"} < quorum_size{job="zookeeper"} - 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A voter does not follow this leader. Run zkpeer status.
      - alert: ZooKeeperFrequentElections
        expr: increase(election_time_count{job="zookeeper"}[15m]) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Leaders change often. Check the network and the disks.
      - alert: ZooKeeperDigestMismatch
        expr: digest_mismatches_count{job="zookeeper"} > 0 or digest_mismatches_count_total{job="zookeeper"} > 0
        labels: { severity: critical }
        annotations:
          summary: The data differs from the leader's. Run zkpeer observe --compare.
      - alert: ZooKeeperDataLost
        expr: lost_histories{job="zookeeper"} > 0
        labels: { severity: critical }
        annotations:
          summary: A leader has replaced committed data. Run zkpeer status, which says how to bring it back.
      - alert: ZooKeeperDiskLow
        expr: disk_space_low{job="zookeeper"} == 1
        labels: { severity: critical }
        annotations:
          summary: The disk is nearly full. Remove old snapshots and logs.
      - alert: ZooKeeperSelfTestFails
        expr: self_test_failures{job="zookeeper"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The server could not take part in an election or a write. Run zkpeer status.
      - alert: ZooKeeperVoterUnreachable
        expr: self_test_unreachable_ports{job="zookeeper"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: New connections to a voter fail, and an election needs them. Run zkpeer status.
      - alert: ZooKeeperCertificateNeedsCare
        expr: self_test_warnings{job="zookeeper"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A certificate is near the end of its life, or a new one is not loaded. Run zkpeer status.
      - alert: ZooKeeperZnodesNearLimit
        expr: memory_data_bytes{job="zookeeper"} / memory_data_limit_bytes{job="zookeeper"} > 0.8 or memory_low{job="zookeeper"} == 1
        labels: { severity: critical }
        annotations:
          summary: The znodes nearly fill their memory. Delete some or add memory.
      - alert: ZooKeeperSlowDisk
        expr: rate(fsynctime_sum{job="zookeeper"}[5m]) / rate(fsynctime_count{job="zookeeper"}[5m]) > 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A flush takes more than 100 ms. Give the log a faster disk.
      - alert: ZooKeeperRequestsQueue
        expr: outstanding_requests{job="zookeeper"} > 500
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Requests wait. Find their sender with zkpeer observe --top.
      - alert: ZooKeeperMemoryHigh
        expr: >-
          jvm_memory_bytes_used{job="zookeeper",area="heap"} / ignoring(area) jvm_memory_bytes_max{job="zookeeper",area="heap"} > 0.8
          or jvm_memory_used_bytes{job="zookeeper",area="heap"} / ignoring(area) jvm_memory_max_bytes{job="zookeeper",area="heap"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The heap is nearly full. Delete znodes or add memory.
      - alert: ZooKeeperFilesHigh
        expr: open_file_descriptor_count{job="zookeeper"} / max_file_descriptor_count{job="zookeeper"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Few file descriptors are left. Raise the limit.
  - name: zookeeper-backup
    rules:
      - alert: ZooKeeperBackupDown
        expr: up{job="zookeeper-backup"} == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The backup does not answer. Read its log, and start it.
      - alert: ZooKeeperBackupStale
        expr: time() - backup_saved_timestamp_seconds{job="zookeeper-backup"} > 600
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The backup runs, but has saved nothing for 10 minutes. Read its log.
      - alert: ZooKeeperBackupFoundLoss
        expr: backup_open_losses{job="zookeeper-backup"} > 0
        labels: { severity: critical }
        annotations:
          summary: The ensemble has lost data that the backup has. Run zkpeer restore on the backup's folder.
