--- !ruby/object:Puppet::Transaction::Report
host: vm
time: '2026-12-25T19:14:29.335500289+00:00'
configuration_version: 1798226063
transaction_uuid: 26d1888c-adfc-4273-a058-daa78ed772b3
report_format: 12
puppet_version: 7.23.0
status: unchanged
transaction_completed: true
noop: true
noop_pending: true
environment: production
logs:
- level: notice
  message: "\n--- /etc/swiftd.conf\t2026-12-25 19:13:39.276993839 +0000\n+++
    /tmp/puppet-file20261225-15277-tcn538\t2026-12-25 19:14:29.404992952 +0000\n@@
    -1,2 +1,2 @@\n auth = a\n-workers = 4\n+workers = 8\n"
  source: "/Stage[main]/Main/File[conf]/content"
  tags:
  - notice
  - file
  - conf
  - class
  - content
  time: '2026-12-25T19:14:29.530272588+00:00'
  file: "/etc/site.pp"
  line: 1
- level: notice
  message: current_value '{sha256}d269c506b777e668a3963e339e7552d03d7371a08fa2e62a5d93222210612831',
    should be '{sha256}7d5ec425a414544f537acf2d6c843d28c26bdf51f44f952529ff285b1e7f5df1'
    (noop)
  source: "/Stage[main]/Main/File[conf]/content"
  tags:
  - notice
  - file
  - conf
  - class
  time: '2026-12-25T19:14:29.551245315+00:00'
  file: "/etc/site.pp"
  line: 1
- level: notice
  message: current_value '0644', should be '0600' (noop)
  source: "/Stage[main]/Main/File[conf]/mode"
  tags:
  - notice
  - file
  - conf
  - class
  time: '2026-12-25T19:14:29.590013045+00:00'
  file: "/etc/site.pp"
  line: 1
- level: notice
  message: Would have triggered 'refresh' from 2 events
  source: "/Stage[main]/Main/Service[swiftd]"
  tags:
  - notice
  - service
  - swiftd
  - class
  time: '2026-12-25T19:14:29.682492585+00:00'
  file: "/etc/site.pp"
  line: 2
- level: notice
  message: current_value 'stopped', should be 'running' (noop)
  source: "/Stage[main]/Main/Service[auditor]/ensure"
  tags:
  - notice
  - service
  - auditor
  - class
  time: '2026-12-25T19:14:29.766601488+00:00'
  file: "/etc/site.pp"
  line: 3
- level: notice
  message: current_value 'absent', should be 'file' (noop)
  source: "/Stage[main]/Main/File[/etc/new.conf]/ensure"
  tags:
  - notice
  - file
  - class
  time: '2026-12-25T19:14:29.834981255+00:00'
  file: "/etc/site.pp"
  line: 4
- level: notice
  message: Would have triggered 'refresh' from 1 event
  source: "/Stage[main]/Main/Exec[reindex]"
  tags:
  - notice
  - exec
  - reindex
  - class
  time: '2026-12-25T19:14:29.859044841+00:00'
  file: "/etc/site.pp"
  line: 5
- level: notice
  message: current_value 'notrun', should be ['0'] (noop)
  source: "/Stage[main]/Main/Exec[kick]/returns"
  tags:
  - notice
  - exec
  - kick
  - class
  time: '2026-12-25T19:14:29.888476061+00:00'
  file: "/etc/site.pp"
  line: 6
- level: notice
  message: Would have triggered 'refresh' from 7 events
  source: Class[Main]
  tags:
  - notice
  - class
  time: '2026-12-25T19:14:29.913668993+00:00'
  file:
  line:
- level: notice
  message: Would have triggered 'refresh' from 1 event
  source: Stage[main]
  tags:
  - notice
  - stage
  time: '2026-12-25T19:14:29.914510452+00:00'
  file:
  line:
- level: notice
  message: Applied catalog in 0.76 seconds
  source: Puppet
  tags:
  - notice
  time: '2026-12-25T19:14:30.095537001+00:00'
  file:
  line:
metrics:
  resources:
    name: resources
    label: Resources
    values:
    - - total
      - Total
      - 13
    - - skipped
      - Skipped
      - 0
    - - failed
      - Failed
      - 0
    - - failed_to_restart
      - Failed to restart
      - 0
    - - restarted
      - Restarted
      - 0
    - - changed
      - Changed
      - 0
    - - out_of_sync
      - Out of sync
      - 4
    - - scheduled
      - Scheduled
      - 0
    - - corrective_change
      - Corrective change
      - 0
  time:
    name: time
    label: Time
    values:
    - - file
      - File
      - 0.266650547
    - - service
      - Service
      - 0.174210617
    - - exec
      - Exec
      - 0.004461797
    - - schedule
      - Schedule
      - 0.023562582
    - - filebucket
      - Filebucket
      - 0.00020862
    - - config_retrieval
      - Config retrieval
      - 6.575371953
    - - transaction_evaluation
      - Transaction evaluation
      - 0.6526027099998828
    - - catalog_application
      - Catalog application
      - 0.7592930759997216
    - - total
      - Total
      - 0.761434634
  changes:
    name: changes
    label: Changes
    values:
    - - total
      - Total
      - 0
  events:
    name: events
    label: Events
    values:
    - - total
      - Total
      - 5
    - - failure
      - Failure
      - 0
    - - success
      - Success
      - 0
    - - noop
      - Noop
      - 5
resource_statuses:
  File[conf]:
    title: conf
    file: "/etc/site.pp"
    line: 1
    resource: File[conf]
    resource_type: File
    provider_used: posix
    containment_path:
    - Stage[main]
    - Main
    - File[conf]
    evaluation_time: 0.182724395
    tags:
    - file
    - conf
    - class
    time: '2026-12-25T19:14:29.407509987+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: true
    skipped: false
    change_count: 0
    out_of_sync_count: 2
    events:
    - audited: false
      property: content
      previous_value: "{sha256}d269c506b777e668a3963e339e7552d03d7371a08fa2e62a5d93222210612831"
      desired_value: e3NoYTI1Nn03ZDVlYzQyNWE0MTQ1NDRmNTM3YWNmMmQ2Yzg0M2QyOGMyNmJkZjUxZjQ0Zjk1MjUyOWZmMjg1YjFlN2Y1ZGYx
      historical_value:
      message: current_value '{sha256}d269c506b777e668a3963e339e7552d03d7371a08fa2e62a5d93222210612831',
        should be '{sha256}7d5ec425a414544f537acf2d6c843d28c26bdf51f44f952529ff285b1e7f5df1'
        (noop)
      name: content_changed
      status: noop
      time: '2026-12-25T19:14:29.530744415+00:00'
      redacted:
      corrective_change: false
    - audited: false
      property: mode
      previous_value: '0644'
      desired_value: '0600'
      historical_value:
      message: current_value '0644', should be '0600' (noop)
      name: mode_changed
      status: noop
      time: '2026-12-25T19:14:29.560111741+00:00'
      redacted:
      corrective_change: false
    corrective_change: false
  Service[swiftd]:
    title: swiftd
    file: "/etc/site.pp"
    line: 2
    resource: Service[swiftd]
    resource_type: Service
    provider_used: base
    containment_path:
    - Stage[main]
    - Main
    - Service[swiftd]
    evaluation_time: 0.090782674
    tags:
    - service
    - swiftd
    - class
    time: '2026-12-25T19:14:29.591447393+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Service[auditor]:
    title: auditor
    file: "/etc/site.pp"
    line: 3
    resource: Service[auditor]
    resource_type: Service
    provider_used: base
    containment_path:
    - Stage[main]
    - Main
    - Service[auditor]
    evaluation_time: 0.083427943
    tags:
    - service
    - auditor
    - class
    time: '2026-12-25T19:14:29.683393540+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: true
    skipped: false
    change_count: 0
    out_of_sync_count: 1
    events:
    - audited: false
      property: ensure
      previous_value: stopped
      desired_value: running
      historical_value:
      message: current_value 'stopped', should be 'running' (noop)
      name: service_started
      status: noop
      time: '2026-12-25T19:14:29.764932001+00:00'
      redacted:
      corrective_change: false
    corrective_change: false
  File[/etc/new.conf]:
    title: "/etc/new.conf"
    file: "/etc/site.pp"
    line: 4
    resource: File[/etc/new.conf]
    resource_type: File
    provider_used: posix
    containment_path:
    - Stage[main]
    - Main
    - File[/etc/new.conf]
    evaluation_time: 0.083926152
    tags:
    - file
    - class
    time: '2026-12-25T19:14:29.767537580+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: true
    skipped: false
    change_count: 0
    out_of_sync_count: 1
    events:
    - audited: false
      property: ensure
      previous_value: absent
      desired_value: file
      historical_value:
      message: current_value 'absent', should be 'file' (noop)
      name: file_created
      status: noop
      time: '2026-12-25T19:14:29.767990251+00:00'
      redacted:
      corrective_change: false
    corrective_change: false
  Exec[reindex]:
    title: reindex
    file: "/etc/site.pp"
    line: 5
    resource: Exec[reindex]
    resource_type: Exec
    provider_used: posix
    containment_path:
    - Stage[main]
    - Main
    - Exec[reindex]
    evaluation_time: 0.000612602
    tags:
    - exec
    - reindex
    - class
    time: '2026-12-25T19:14:29.858272342+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Exec[kick]:
    title: kick
    file: "/etc/site.pp"
    line: 6
    resource: Exec[kick]
    resource_type: Exec
    provider_used: posix
    containment_path:
    - Stage[main]
    - Main
    - Exec[kick]
    evaluation_time: 0.003849195
    tags:
    - exec
    - kick
    - class
    time: '2026-12-25T19:14:29.884812194+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: true
    skipped: false
    change_count: 0
    out_of_sync_count: 1
    events:
    - audited: false
      property: returns
      previous_value: notrun
      desired_value:
      - '0'
      historical_value:
      message: current_value 'notrun', should be ['0'] (noop)
      name: executed_command
      status: noop
      time: '2026-12-25T19:14:29.886674379+00:00'
      redacted:
      corrective_change: false
    corrective_change: false
  Schedule[puppet]:
    title: puppet
    file:
    line:
    resource: Schedule[puppet]
    resource_type: Schedule
    provider_used:
    containment_path:
    - Schedule[puppet]
    evaluation_time: 0.00022964
    tags:
    - schedule
    - puppet
    time: '2026-12-25T19:14:29.943967941+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Schedule[hourly]:
    title: hourly
    file:
    line:
    resource: Schedule[hourly]
    resource_type: Schedule
    provider_used:
    containment_path:
    - Schedule[hourly]
    evaluation_time: 0.000228162
    tags:
    - schedule
    - hourly
    time: '2026-12-25T19:14:29.949076256+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Schedule[daily]:
    title: daily
    file:
    line:
    resource: Schedule[daily]
    resource_type: Schedule
    provider_used:
    containment_path:
    - Schedule[daily]
    evaluation_time: 0.000200162
    tags:
    - schedule
    - daily
    time: '2026-12-25T19:14:29.959008269+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Schedule[weekly]:
    title: weekly
    file:
    line:
    resource: Schedule[weekly]
    resource_type: Schedule
    provider_used:
    containment_path:
    - Schedule[weekly]
    evaluation_time: 6.7573e-05
    tags:
    - schedule
    - weekly
    time: '2026-12-25T19:14:29.959392893+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Schedule[monthly]:
    title: monthly
    file:
    line:
    resource: Schedule[monthly]
    resource_type: Schedule
    provider_used:
    containment_path:
    - Schedule[monthly]
    evaluation_time: 0.000264237
    tags:
    - schedule
    - monthly
    time: '2026-12-25T19:14:29.964716423+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Schedule[never]:
    title: never
    file:
    line:
    resource: Schedule[never]
    resource_type: Schedule
    provider_used:
    containment_path:
    - Schedule[never]
    evaluation_time: 0.022572808
    tags:
    - schedule
    - never
    time: '2026-12-25T19:14:29.965298470+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
  Filebucket[puppet]:
    title: puppet
    file:
    line:
    resource: Filebucket[puppet]
    resource_type: Filebucket
    provider_used:
    containment_path:
    - Filebucket[puppet]
    evaluation_time: 0.00020862
    tags:
    - filebucket
    - puppet
    time: '2026-12-25T19:14:29.988329192+00:00'
    failed: false
    failed_to_restart: false
    changed: false
    out_of_sync: false
    skipped: false
    change_count: 0
    out_of_sync_count: 0
    events: []
    corrective_change: false
corrective_change: false
catalog_uuid: 6783eb23-b374-4461-86a3-513204960d52
cached_catalog_status: not_used
