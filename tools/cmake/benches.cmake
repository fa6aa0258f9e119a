# The programs of `make bench`. The target bench_clients compiles them all, but does not link `cores`.

add_custom_target(bench_clients)

# Clients for hit ratios, for transactions and messages, for BGSAVE under load, for replicas, backups, maps, the log and
# the tier. delay_line makes servers distant.
set(clients read_through exchanges steady_writes replica_lag backed_writes scan_calls log_writes tier_load tier_disk
    replay cache_models fixed_rate delay_line)
if(NOT postgres IN_LIST missing_optional)
  list(APPEND clients store_misses)
endif()
foreach(client ${clients})
  add_executable(${client} tools/bench/clients/${client}.cc)
  target_link_libraries(${client} PRIVATE Threads::Threads $<$<STREQUAL:${client},store_misses>:store_libraries>)
  add_dependencies(bench_clients ${client})
endforeach()

# Several threads without sockets. It has the server's own code, so its link takes as long as the server's.
add_library(cores_main OBJECT tools/bench/clients/cores.cc)
add_dependencies(bench_clients cores_main)
add_executable(cores)
if(RELEASE_SERVER)
  target_compile_options(cores_main PRIVATE -flto)
  cobnut_link_release(cores cores_main ${RELEASE_SERVER})
else()
  target_link_libraries(cores PRIVATE cores_main server)
endif()
