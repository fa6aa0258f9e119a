# The suites in Python, as far as `make test` runs them. Each starts the built server by itself.
set(suite ${CMAKE_SOURCE_DIR}/tests/run)

# Kills and stops the server under load, and looks what comes back; longer: `make crash`.
add_test(NAME crash COMMAND ${suite} crash keys --binary $<TARGET_FILE:cobnut> --rounds 10)
set_tests_properties(crash PROPERTIES TIMEOUT 300 LABELS integration)

# Compactions beside writes, crashes, faults and the other features; all scenarios, and more rounds: `make compaction`.
add_test(NAME compaction COMMAND ${suite} compaction random_history power_cuts torn_writes copies_go_stale deadlines
         automatic figures kept_file_fails damage snapshots off_and_on other_directory tools file_size_is_checked
         full_sync partial_resync moves_between_maps outbox kept_logs --rounds 3 --samples 25
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults>)
set_tests_properties(compaction PROPERTIES TIMEOUT 600 LABELS integration)

# All features at once, by clients that get in each other's way; longer: `make mixed`.
add_test(NAME mixed COMMAND ${suite} mixed --binary $<TARGET_FILE:cobnut> --rounds 5)
set_tests_properties(mixed PROPERTIES TIMEOUT 600 LABELS integration)

# A replica of redis-server under load, with cut links and kills; longer, and with other servers: `make replicas`.
add_test(NAME replicas COMMAND ${suite} replicas rounds --binary $<TARGET_FILE:cobnut> --master redis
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
add_test(NAME clusters COMMAND ${suite} cluster try_cluster lone_node grow pause replies messages
         descriptions move_slots move_granted full_target moved_functions balance --binary $<TARGET_FILE:cobnut>
         --servers cobnut,redis)
set_tests_properties(clusters PROPERTIES TIMEOUT 600 LABELS integration)

# Backups through kills and cut links; all scenarios, and more rounds: `make backups`.
add_test(NAME backups COMMAND ${suite} backups crash replica_dies forced no_witnesses waiting_read
         no_backups checks stranger only_copy_stops unheard_claim outvoted_claim unheard_setslot open_source_dies
         open_target_stops last_copy_leaves seventh_node other_backup_count waiting_ask
         --binary $<TARGET_FILE:cobnut> --rounds 3 --seed 0 --timeout 1000)
set_tests_properties(backups PROPERTIES TIMEOUT 600 LABELS integration)

# Maps beside the other features, and Django and RQ during a flood; all scenarios, and more rounds: `make maps`.
add_test(NAME maps COMMAND ${suite} maps ttl_in_every_way refusal_in_every_way eviction_in_every_way
         whole_transactions blocked_clients busy_shard wait_for_disk wait_for_backup permissions clock_step moving_keys
         replay not_in_the_log full_disk switch_by_configuration switch_by_command random_switches equal_replicas
         promotion digest replica_restarts failover during_migration migration_by_keys rewrite config_set monitoring
         exactly_once clear_promise client_leaves shop shop_without_maps
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults> --rounds 2)
add_test(NAME map_races COMMAND ${suite} maps exec_without_keys --binary $<TARGET_FILE:cobnut>)
set_tests_properties(maps map_races PROPERTIES TIMEOUT 600 LABELS integration)

# The same rounds of faults in a cluster with maps.
add_test(NAME backups_with_maps COMMAND ${suite} backups crash --binary $<TARGET_FILE:cobnut> --maps all
         --rounds 2 --seed 0 --timeout 1000)
set_tests_properties(backups_with_maps PROPERTIES TIMEOUT 600 LABELS integration)

# Maps before PostgreSQL through kills and stops: of one server, and in a cluster with slot migrations.
add_test(NAME crash_with_stores COMMAND ${suite} crash stores --binary $<TARGET_FILE:cobnut> --rounds 8)
add_test(NAME backups_with_stores COMMAND ${suite} backups stores --binary $<TARGET_FILE:cobnut>
         --rounds 2 --seed 7 --timeout 1000 --without joins --without leaves --without partitions)
set_tests_properties(crash_with_stores backups_with_stores PROPERTIES TIMEOUT 600 LABELS integration)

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
add_test(NAME compressed_values COMMAND ${suite} compression shapes retirement what_is_compressed between_maps
         slow_reader flush_during_save --binary $<TARGET_FILE:cobnut>)
add_test(NAME compressed_caches COMMAND ${suite} compression same_replies swapdb other_servers on_and_off noise options
         restart_from_log restart_from_dump full_sync full_map off_without_eviction off_with_eviction compaction
         failover acl slot_migration store monitoring --binary $<TARGET_FILE:cobnut>)
add_test(NAME differ_with_compression COMMAND python3 -m tools.differ --binary $<TARGET_FILE:cobnut> --compression
         --count 20000 --resp 2 --types string,key,bitmap,hll WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(compressed_values compressed_caches differ_with_compression PROPERTIES TIMEOUT 600
                     LABELS integration)

# The HTTP port, with redis_exporter and promtool as judges; with Prometheus and a browser: `make compat`.
add_test(NAME http_port COMMAND ${suite} http --binary $<TARGET_FILE:cobnut>)
set_tests_properties(http_port PROPERTIES TIMEOUT 600 LABELS integration)

# cobnut-store with PostgreSQL, SQLite and HTTP, and store.h.
add_test(NAME store_program COMMAND ${suite} store_program --binary $<TARGET_FILE:cobnut>)
set_tests_properties(store_program PROPERTIES TIMEOUT 600 LABELS integration)

# Maps with a store, through outages, restarts and migrations; all scenarios: `make stores`.
add_test(NAME stores COMMAND ${suite} stores what_loads_postgres transactions_sqlite row_expiry_sqlite absent_rows
         pipelines map_of_one_key reads_without_writes map_load_sqlite map_fcall writes_sqlite expiry_column_sqlite
         hashes_sqlite refused_commands copy_of_absent_hash batches http redis slow_own away_own outbox_fills_own
         refused_through_sqlite set_aside_sqlite wrong_answers program_killed_sqlite change_during_load unused_answer
         change_during_batch replies_wait store_waits_for_disk key_expires_before_batch key_leaves_in_transaction
         only_clients_write permissions moved text_stays_text_sqlite passwords check_config_sqlite changing_the_map
         log_own unanswered_write graceful_stop dump log_snapshot promotion_own full_sync equal_replicas fencing_sqlite
         store_headers program_log sigchld_ignored
         atomic_migration migration_by_keys store_waits_for_backup random_walk --rounds 6
         --binary $<TARGET_FILE:cobnut> --libraries $<TARGET_FILE_DIR:disk_faults>)
set_tests_properties(stores PROPERTIES TIMEOUT 600 LABELS integration)

# The same random commands to valkey-server and to ours; longer runs by hand: python3 -m tools.differ --count 1000000.
add_test(NAME differ COMMAND python3 -m tools.differ --binary $<TARGET_FILE:cobnut> --count 50000
         --types string,key,hash,set,stream,list,zset,geo,bitmap,hll WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(differ PROPERTIES TIMEOUT 300 LABELS integration)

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
