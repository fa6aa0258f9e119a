# The programs of a release build. Their files are optimised as far as that pays, which shortens the build:
#
#   hot   -O3 and link-time optimisation (LTO)   runs for each request, key, record or document
#   warm  -O1                                    runs once for many of these, or mostly waits for a peer
#   cold  -Og                                    runs at the start, or when an operator asks
#
# A file is hot unless its path in src/ begins with one of these patterns. COLD is tried first. Each kind compiles the
# headers and templates of a folder again, so it does not pay to split a folder for a few small files.
set(COLD
    "acl/(absent_commands|denial_log|user_list)"
    "commands/client/acl_"
    "commands/map/(map|store)_commands"
    "commands/search/(index_export|search_(config|index)_)"
    "commands/server/(command_(docs|log)|debug_|hotkeys_|latency_|memory_|save_|small_)"
    "config/(.*_(rows|checks|lines)|config_(file|loader)|(archive_)?flags|lookalikes|manual|kept_|map_|re|se|toml)"
    "http/"
    "sentinel/"
    "settings/"
    "commands/server/config_"
    "net/(metadata_watch|tls_reloader)"
    "persist/aof/(files/log_(backup|inventory|newest)|reader/log_report|replay/(log_start|redis_files))"
    "server_state/(lifecycle|user_sources)"
    "script/(library_data|script_replay)"
    "search/(info|schema/c)"
    "cli/"
    "main/")
set(WARM
    "archive/"
    "clients/client_line"
    "cluster/"
    "command_api/(introspection|syntax)"
    "commands/(client/(client|monitor)_|cluster/|families|key/migrate_|stream/stream_info_)"
    "commands/server/(command|current|replication|server)_"
    "compression/trainer"
    "config/"
    "io/(child_|connect|descriptor_budget|sockets)"
    "metrics/(latency_monitor|map_metrics|metric_table|prometheus|replication_metrics|tier_metrics)"
    "peer/(blocking_link|connecting|login)"
    "persist/snapshot/(aof_|dump_saver|staged_dump|warm_)"
    "persist/aof/compactor/(compactor|file_choice|kept_files|log_verify|unlogged_maps)"
    "persist/aof/(files/(log_files|off_mark)|aof_manager|writer/log_writer_)"
    "server_state/(cluster_cursor|compression|maps|memory_curves|replica_set_records|side_data|slot_migrations)"
    "server_state/(store|users)"
    "replication/(failover_command|listed_peer|master/replica|replicator)"
    "replication/replica/(incoming_snapshot|master_link|snapshot_loader)"
    "store/")

set(hot_files ${DATA_FILES} ${SERVER_FILES})
foreach(patterns COLD WARM)
  set(${patterns}_files ${hot_files})
  foreach(pattern ${${patterns}})
    list(FILTER hot_files EXCLUDE REGEX "^src/${pattern}")
  endforeach()
  list(REMOVE_ITEM ${patterns}_files ${hot_files})
endforeach()

# Ninja begins in this order. The longest units come first, so that no core waits for a long one at the end.
cobnut_part(warm OBJECT ${WARM_files})
cobnut_part(cold OBJECT ${COLD_files})
cobnut_part(hot OBJECT ${hot_files})
cobnut_part(hot_base OBJECT ${BASE_FILES})
# These analyses cost the compiler more than they gain in code that is not hot. The warning needs them to be right.
set(WITHOUT_SLOW_PASSES -fno-tree-pta -fno-ipa-modref -fno-tree-dominator-opts -fira-region=one -Wno-maybe-uninitialized)
target_compile_options(hot_base PRIVATE -flto)
target_compile_options(hot PRIVATE -flto)
target_compile_options(warm PRIVATE -O1 ${WITHOUT_SLOW_PASSES})
target_compile_options(cold PRIVATE -Og -Wno-maybe-uninitialized)  # that warning needs more optimisation to be right

# cobnut_link_release(PROGRAM parts...). The linker keeps the first copy of an inline function, so hot parts come first.
function(cobnut_link_release program)
  target_link_libraries(${program} PRIVATE ${ARGN})
  target_compile_options(${program} PRIVATE -flto)
  # Each partition has a fixed cost, and g++ would make 128. A fixed number gives every machine the same program.
  target_link_options(${program} PRIVATE --param=lto-partitions=16 ${COLLECT_SELDOM} ${FALSE_ALARMS})
  # The programs must run on systems whose C++ runtime is older than the compiler. RE2 and simdjson keep the system's.
  target_link_options(${program} PRIVATE -static-libstdc++ -static-libgcc LINKER:--exclude-libs,libstdc++.a)
  set_target_properties(${program} PROPERTIES CXX_LINKER_LAUNCHER ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/link_with_jobs)
endfunction()

set(RELEASE_SERVER hot_base hot warm cold console_files server_libraries)
cobnut_link_release(cobnut ${RELEASE_SERVER})
cobnut_link_release(cobnut-store hot_base store_program)
