# The suites in Python, as far as `make test` runs them. Each starts the built server by itself.
# A scenario runs here unless it follows --except. The lists long_SUITE name those that only `make SUITE` runs.
set(suite ${CMAKE_SOURCE_DIR}/tests/run)

# Kills and stops the server under load, and looks what comes back; longer: `make crash`.
add_test(NAME crash COMMAND ${suite} crash --except stores --binary $<TARGET_FILE:cobnut> --rounds 10)
set_tests_properties(crash PROPERTIES TIMEOUT 300 LABELS integration)

# Compactions beside writes, crashes, faults and the other features; all scenarios, and more rounds: `make compaction`.
set(long_compaction kills master_compacts persistence_switches rollback turned_on_late upgrade)
add_test(NAME compaction COMMAND ${suite} compaction --except ${long_compaction} --rounds 3 --samples 25
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults>)
set_tests_properties(compaction PROPERTIES TIMEOUT 600 LABELS integration)

# All features at once, by clients that get in each other's way; longer: `make mixed`.
add_test(NAME mixed COMMAND ${suite} mixed --binary $<TARGET_FILE:cobnut> --rounds 5)
set_tests_properties(mixed PROPERTIES TIMEOUT 600 LABELS integration)

# A replica of redis-server under load, with cut links and kills; longer, and with other servers: `make replicas`.
add_test(NAME replicas COMMAND ${suite} replicas --except sentinel --binary $<TARGET_FILE:cobnut> --master redis
         --rounds 4 --seconds 2 --seed 1)
set_tests_properties(replicas PROPERTIES TIMEOUT 600 LABELS integration)

# A master with maps, first with Cobnut and then with redis-server as its replica.
add_test(NAME replicas_with_maps COMMAND ${suite} replicas rounds --binary $<TARGET_FILE:cobnut> --replica cobnut redis
         --maps all --rounds 2 --seconds 2 --seed 1)
set_tests_properties(replicas_with_maps PROPERTIES TIMEOUT 600 LABELS integration)

# What real servers send to a replica, and expect from a master; with newer ones: `make replicas`.
add_test(NAME dialects COMMAND ${suite} dialects --binary $<TARGET_FILE:cobnut> --peers redis)
set_tests_properties(dialects PROPERTIES TIMEOUT 300 LABELS integration)

# Whom a replica trusts, and the bounds of master and replica under a cap on memory.
add_test(NAME links COMMAND ${suite} links --binary $<TARGET_FILE:cobnut>
         --disk-faults $<TARGET_FILE:disk_faults>)
set_tests_properties(links PROPERTIES TIMEOUT 600 LABELS integration)

# RENAME and MOVE of large values: through restarts and compactions, at replicas, and during slot migrations.
add_test(NAME renames COMMAND ${suite} renames --binary $<TARGET_FILE:cobnut>)
set_tests_properties(renames PROPERTIES TIMEOUT 600 LABELS integration)

# Clusters of Cobnut and redis-server; more scenarios, and with other servers: `make cluster`.
set(long_cluster broken_move failover groups libraries move_failovers move_restarts move_valkey replace restart)
add_test(NAME clusters COMMAND ${suite} cluster --except ${long_cluster} --binary $<TARGET_FILE:cobnut>
         --servers cobnut,redis)
set_tests_properties(clusters PROPERTIES TIMEOUT 600 LABELS integration)

# Valkey 9's commands for operators. `--valkey` compares them with that server.
add_test(NAME admin COMMAND ${suite} admin --binary $<TARGET_FILE:cobnut>)
set_tests_properties(admin PROPERTIES TIMEOUT 600 LABELS integration)

# Backups through kills and cut links; all scenarios, and more rounds: `make backups`.
set(long_backups all_die all_lose_data all_stop answers_anyway config_set eighth_node empty_master forgotten impatient
    loading_replica migrating_replica open_source_stops open_target_dies outvoted_setslot record_of_old_release
    redis_replica snapshot_at_backup snapshot_during_move stale_replica two_leave upgrade upgrade_no_log)
add_test(NAME backups COMMAND ${suite} backups --except stores ${long_backups}
         --binary $<TARGET_FILE:cobnut> --rounds 3 --seed 0 --timeout 1000)
set_tests_properties(backups PROPERTIES TIMEOUT 600 LABELS integration)

# Maps beside the other features, and Django and RQ during a flood; all scenarios, and more rounds: `make maps`.
set(long_maps atomic_at_replica atomic_migration backups_need_persistence clear_of_new_map counters
    eviction_beside_busy_shard evictions_are_announced exactly_once_in_many_shards full_target idle_after_changes
    idle_after_replay idle_after_snapshot idle_and_policy idle_at_the_master idle_is_no_ttl idle_key_is_not_found
    keys_go_during_walk kill_during_compaction log_turned_on master_restarts master_without_maps max_idle
    named_keys_stay numbers_are_reused paused_replica refusals_have_no_effect revoked_during_clear revoked_during_walk
    rights_inside_function slow_reader smaller_after_restart snapshot stop_during_walk ttl_on_write
    wait_follows_definition wait_in_pipeline wait_of_blocked_clients wait_of_patterns wait_of_walks
    wait_without_persistence waits_are_independent walk_is_admitted walk_is_killed walk_loses_keys walk_loses_slot
    walks_and_roles walks_during_handover walks_side_by_side)
add_test(NAME maps COMMAND ${suite} maps --except exec_without_keys ${long_maps}
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults> --rounds 2)
add_test(NAME map_races COMMAND ${suite} maps exec_without_keys --binary $<TARGET_FILE:cobnut>)
add_test(NAME map_rules COMMAND ${suite} maps ttl_conditions origin_in_log origin_in_dump origin_at_replicas
         origin_by_keys origin_in_atomic_migration writes_restart_ttl too_large_values values_that_fit full_queue_drains
         oversized_key_goes_first failed_conditions_need_no_room exact_comparison --binary $<TARGET_FILE:cobnut>)
add_test(NAME map_rules_with_stores COMMAND ${suite} stores map_ttl_stays_out_of_rows map_ttl_of_unsent_change warnings
         warnings_at_start --binary $<TARGET_FILE:cobnut>)
set_tests_properties(maps map_races map_rules map_rules_with_stores PROPERTIES TIMEOUT 600 LABELS integration)

# The same rounds of faults in a cluster with maps.
add_test(NAME backups_with_maps COMMAND ${suite} backups crash --binary $<TARGET_FILE:cobnut> --maps all
         --rounds 2 --seed 0 --timeout 1000)
set_tests_properties(backups_with_maps PROPERTIES TIMEOUT 600 LABELS integration)

# Maps before PostgreSQL through kills and stops: of one server, and in a cluster with slot migrations.
add_test(NAME crash_with_stores COMMAND ${suite} crash stores --binary $<TARGET_FILE:cobnut> --rounds 8)
add_test(NAME backups_with_stores COMMAND ${suite} backups stores --binary $<TARGET_FILE:cobnut>
         --rounds 2 --seed 7 --timeout 1000 --without joins --without leaves --without partitions)
set_tests_properties(crash_with_stores backups_with_stores PROPERTIES TIMEOUT 600 LABELS integration)

# Crash reports, the formats of the server log, and the CPUs of threads.
add_test(NAME operating COMMAND ${suite} operating --binary $<TARGET_FILE:cobnut>)
set_tests_properties(operating PROPERTIES TIMEOUT 300 LABELS integration)

# Users and their rights: in files, between servers, and taken away under load.
add_test(NAME users COMMAND ${suite} users --binary $<TARGET_FILE:cobnut>)
set_tests_properties(users PROPERTIES TIMEOUT 300 LABELS integration)

# Transactions stay whole when a condition that refuses writes comes about in their middle. It preloads disk_faults.
add_test(NAME transactions COMMAND ${suite} transactions --binary $<TARGET_FILE:cobnut>)
set_tests_properties(transactions PROPERTIES TIMEOUT 600 LABELS integration
                     ENVIRONMENT COBNUT_DISK_LIBRARY=$<TARGET_FILE:disk_faults>)

# Long replies, gaps and connections under caps on memory and open files. Sanitizers do not start under such a cap.
if(NOT SANITIZE)
  add_test(NAME caps COMMAND ${suite} caps --binary $<TARGET_FILE:cobnut>)
  set_tests_properties(caps PROPERTIES TIMEOUT 300 LABELS integration)
endif()

# Clients, replicas and a cluster over TLS, beside redis-server; with other servers: `make tls`.
add_test(NAME tls COMMAND ${suite} tls --binary $<TARGET_FILE:cobnut> --peers redis)
set_tests_properties(tls PROPERTIES TIMEOUT 600 LABELS integration)

# Large values change and go while slow readers get them, with and without TLS.
add_test(NAME large_values COMMAND ${suite} large_values --binary $<TARGET_FILE:cobnut>)
set_tests_properties(large_values PROPERTIES TIMEOUT 300 LABELS integration)

# Compressed values beside the other features, and the same random commands to valkey-server and to a server with them.
# Sanitizers run the first of these. `make compression` runs the whole suite.
set(sanitized_compression shapes retirement what_is_compressed between_maps slow_reader flush_during_save
    sort_by_weights all_strings)
add_test(NAME compressed_values COMMAND ${suite} compression ${sanitized_compression} --binary $<TARGET_FILE:cobnut>)
add_test(NAME compressed_caches COMMAND ${suite} compression --except ${sanitized_compression}
         --binary $<TARGET_FILE:cobnut>)
add_test(NAME differ_with_compression COMMAND python3 -m tools.differ --binary $<TARGET_FILE:cobnut> --compression
         --count 20000 --resp 2 --types string,key,bitmap,hll WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(compressed_values compressed_caches differ_with_compression PROPERTIES TIMEOUT 600
                     LABELS integration)

# Cold values, and the same random commands to valkey-server and to a server that demotes every value.
# Sanitizers run the first of these; longer: `make tier`.
set(sanitized_tier replica_reads_ahead replica_promoted_in_wait move_damage
    model_always_cold commands_without_value exec_and_scripts changes_during_a_read
    disconnect_during_a_read shutdown_during_a_read damage_evicts reads_time_out writes_time_out)
set(long_tier move_target_disk replica_failing_writes replica_torn_transaction store_load_limits
    log_of_ten_times_the_memory start_with_one_busy_thread import_demotes tenfold_one_loop)
add_test(NAME cold_values COMMAND ${suite} tier ${sanitized_tier}
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:tier_faults>)
add_test(NAME tiered_servers COMMAND ${suite} tier --except ${sanitized_tier} ${long_tier}
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:tier_faults>)
add_test(NAME differ_with_tier COMMAND env COBNUT_TEST_TIER=always python3 -m tools.differ --binary $<TARGET_FILE:cobnut>
         --count 20000 --resp 2 --types string,key,hash,bitmap,hll WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(cold_values tiered_servers differ_with_tier PROPERTIES TIMEOUT 600 LABELS integration)

# JSON documents and Bloom filters beside the other features. The scenarios left out need servers that options name.
set(real_types old_release_as_replica old_release_as_target old_release_starts valkey_as_master valkey_as_replica
    valkey_differs valkey_files)
add_test(NAME types COMMAND ${suite} types --except ${real_types} --binary $<TARGET_FILE:cobnut>)
set_tests_properties(types PROPERTIES TIMEOUT 600 LABELS integration)

# Search indexes against a model, beside the other features and in clusters; more rounds: `make search`.
# Sanitizers do not start under the cap on memory that the limits are tried with.
set(capped_search limits_of_memory limits_of_queries limits_of_queues limits_of_schemas)
add_test(NAME searches COMMAND ${suite} search --except limits_of_indexes old_master old_release ${capped_search}
         --binary $<TARGET_FILE:cobnut>)
set_tests_properties(searches PROPERTIES TIMEOUT 600 LABELS integration)
if(NOT SANITIZE)
  add_test(NAME search_limits COMMAND ${suite} search ${capped_search} --binary $<TARGET_FILE:cobnut>)
  set_tests_properties(search_limits PROPERTIES TIMEOUT 600 LABELS integration)
endif()

# The HTTP port, with redis_exporter and promtool as judges; with Prometheus and a browser: `make compat`.
add_test(NAME http_port COMMAND ${suite} http --binary $<TARGET_FILE:cobnut>)
set_tests_properties(http_port PROPERTIES TIMEOUT 600 LABELS integration)

# HOTKEYS, the console's hottest keys and INFO keysizes; all scenarios: `tests/run hot_keys --redis PATH`.
set(long_hot_keys hotkeys_as_redis keysizes_as_redis zipf_without_pipeline)
add_test(NAME hot_keys COMMAND ${suite} hot_keys --except ${long_hot_keys} --binary $<TARGET_FILE:cobnut>)
set_tests_properties(hot_keys PROPERTIES TIMEOUT 600 LABELS integration)

# cobnut-store with PostgreSQL, MariaDB, SQLite and HTTP, and store.h; all scenarios: `make stores`.
set(long_store_program mysql_hosts mysql_key_parts_use_index mysql_killed mysql_late_batch mysql_server_defaults
    mysql_silent_handshake mysql_tls)
add_test(NAME store_program COMMAND ${suite} store_program --except ${long_store_program}
         --binary $<TARGET_FILE:cobnut>)
set_tests_properties(store_program PROPERTIES TIMEOUT 600 LABELS integration)

# Maps with a store, through outages, restarts and migrations; all scenarios: `make stores`.
set(long_stores all_nodes_stop atomic_migration_away away_at_start_mysql away_at_start_own away_at_start_postgres
    away_at_start_sqlite away_mysql away_postgres away_sqlite cache_alone_mysql cache_alone_own cache_alone_postgres
    cache_alone_sqlite check_config_postgres column_lists_postgres columns_change_mysql conditional_deletes
    cut_master_misses_successor_mysql cut_master_misses_successor_postgres cut_master_returns_mysql
    cut_without_failover_mysql each_loaded_once expiry_column_mysql expiry_column_own expiry_column_postgres
    failover_mysql failover_own failover_postgres fence_before_slots fence_comes_first fencing_mysql fencing_postgres
    forced_failover hashes_mysql hashes_postgres killed_master_returns_mysql killed_master_returns_postgres
    kills_under_load locked_row_mysql log_mysql log_postgres log_sqlite long_timeout map_load_mysql map_load_own
    map_load_postgres migration_by_keys_away new_rows_mysql new_rows_postgres newcomer_waits_mysql nginx_caching
    nginx_forbidden_keys nginx_gzip nginx_paths nginx_rate_limit nginx_retry_after no_expiry_column_mysql
    no_expiry_column_postgres no_expiry_column_sqlite old_release one_key_in_a_hundred_mysql other_cells_stay_mysql
    outbox_bytes outbox_fills_mysql outbox_fills_postgres outbox_fills_sqlite own_sql_mysql own_sql_postgres
    own_sql_sqlite partial_sync passwords_mysql program_killed_mysql program_killed_postgres promotion_mysql
    promotion_postgres refused_load refused_stop refused_through_mysql refused_through_own refused_through_postgres
    released_version_sqlite reload revoked_grant_mysql revoked_grant_postgres rich_table_mysql rich_table_postgres
    row_expiry_mysql row_expiry_own row_expiry_postgres rows_refer_to_rows_mysql rows_refer_to_rows_postgres
    schema_changes_mysql schema_changes_postgres schema_changes_session_pooler schema_changes_transaction_pooler
    set_aside_mysql set_aside_own set_aside_postgres silent slot_taken_by_force slow_mysql slow_postgres slow_puts
    slow_sqlite start_without_map successor_has_gone_own sync_replaces_entries text_stays_text_mysql
    text_stays_text_postgres through_failure_mysql through_failure_postgres transactions_mysql transactions_own
    transactions_postgres ttl_leaves_value_mysql ttl_leaves_value_postgres two_maps_session_pooler
    two_maps_transaction_pooler under_sentinel_mysql under_sentinel_postgres unheard_victory what_loads_mysql
    what_loads_own what_loads_sqlite writes_own writes_postgres)
add_test(NAME stores COMMAND ${suite} stores --except random_walk ${long_stores}
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults>)
add_test(NAME store_walks COMMAND ${suite} stores random_walk --rounds 6
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults>)
set_tests_properties(stores store_walks PROPERTIES TIMEOUT 600 LABELS integration)

# Maps that follow their store; with node-redis, the long judge and the larger model: `make follow`.
add_test(NAME follow COMMAND ${suite} follow --except node_redis judge_can_fail --seed 1
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults>)
set_tests_properties(follow PROPERTIES TIMEOUT 600 LABELS integration)

# The same random commands to valkey-server and to ours; longer runs by hand: python3 -m tools.differ --count 1000000.
add_test(NAME differ COMMAND python3 -m tools.differ --binary $<TARGET_FILE:cobnut> --count 50000
         --types string,key,hash,set,stream,list,zset,geo,bitmap,hll WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(differ PROPERTIES TIMEOUT 300 LABELS integration)

# What the suites choose to run, and their exit status.
add_test(NAME suite_runner COMMAND python3 -m tests.harness.runner_test WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME compat_results COMMAND env PYTHONPATH=. python3 redis-compat/module_results_test.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})

# The plot and the tables that `make bench` writes into the manual.
add_test(NAME bench_pages COMMAND python3 -m tools.bench.pages_test WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})

# Generated text is checked in; this fails when it is stale (make docs).
add_test(NAME docs_fresh COMMAND ${CMAKE_SOURCE_DIR}/tools/docs --check $<TARGET_FILE:cobnut>
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(docs_fresh PROPERTIES LABELS integration)

# The Helm chart, and its pod as a process; with clusters and schemas: `make chart`. The pods get a preloaded library,
# which sanitizers do not allow. PyYAML belongs to Debian's Python.
add_test(NAME kubernetes_yaml_fresh COMMAND ${CMAKE_SOURCE_DIR}/tools/kubernetes_yaml --check)
if(NOT SANITIZE)
  add_test(NAME chart COMMAND /usr/bin/python3 ${suite} chart --quick --binary $<TARGET_FILE:cobnut>)
  set_tests_properties(chart PROPERTIES TIMEOUT 900 LABELS install)
endif()

# tools/setup, with stand-ins for apt.
add_test(NAME setup COMMAND ${suite} setup)
set_tests_properties(setup PROPERTIES LABELS install)

# Installs and packages the built server, and starts what came out. Sanitized servers are not for installing.
if(NOT SANITIZE)
  add_test(NAME install COMMAND ${suite} install --binary $<TARGET_FILE:cobnut>)
  set_tests_properties(install PROPERTIES TIMEOUT 600 LABELS install)
endif()
