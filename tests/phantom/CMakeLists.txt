# Every test_*.c is one program.  The scripts test_*.sh run with those of tests/e2e.
# A first comment `/* link: --wrap=f ... */` puts the test's own functions in place of the named ones.
add_library(phantom_sim STATIC sim/disk.c sim/sim.c)
target_link_libraries(phantom_sim PUBLIC phantom_seat)
file(GLOB unit_tests CONFIGURE_DEPENDS test_*.c)
foreach(source ${unit_tests})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE phantom_sim phantom_libraries PkgConfig::CMOCKA PkgConfig::JANSSON)
  target_compile_definitions(${name} PRIVATE DSDN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_compile_options(${name} PRIVATE -O0)
  file(READ ${source} first LIMIT 2048)
  if(first MATCHES "^/\\* link: ([^/]*)\\*/")
    string(REGEX MATCHALL "--wrap=[a-z0-9_]+" wraps "${CMAKE_MATCH_1}")
    list(JOIN wraps "," wraps)
    target_link_options(${name} PRIVATE "LINKER:${wraps}")
  endif()
  dsdn_test(${name} TARGETS ${name} COMMAND ${name})
endforeach()
target_link_options(test_phantom_peers PRIVATE LINKER:--wrap=clock_ticks)
target_link_options(test_phantom_routes PRIVATE
                    LINKER:--wrap=clock_ticks,--wrap=dsdn_answer_text,--wrap=dsdn_answer_error,--wrap=dsdn_request_after
                    LINKER:--wrap=dsdn_request_address,--wrap=phantom_peers_count,--wrap=phantom_clock_ns,--wrap=phantom_preview)
target_link_options(test_phantom_dialling PRIVATE
                    LINKER:--wrap=clock_ticks,--wrap=phantom_clock_ns,--wrap=dns_start,--wrap=dns_cancel
                    LINKER:--wrap=p2p_open,--wrap=p2p_watch,--wrap=p2p_turn,--wrap=p2p_close
                    LINKER:--wrap=swarm_add,--wrap=swarm_state,--wrap=swarm_find,--wrap=swarm_dial
                    LINKER:--wrap=swarm_send,--wrap=swarm_disconnect,--wrap=swarm_ban)
target_link_options(test_phantom_download PRIVATE
                    LINKER:--wrap=clock_ticks,--wrap=dsdn_machine_memory_bytes
                    LINKER:--wrap=checkpoint_start,--wrap=dsdn_io_sync,--wrap=phantom_replica_scan)
target_sources(test_phantom_client PRIVATE
               ${PROJECT_SOURCE_DIR}/products/phantom/apps/wallet/events.c
               ${PROJECT_SOURCE_DIR}/products/phantom/apps/wallet/sync.c ${PROJECT_SOURCE_DIR}/products/phantom/apps/wallet/wallet.c)
target_link_options(test_phantom_client PRIVATE
                    LINKER:--wrap=dsdn_http_start,--wrap=dsdn_http_done,--wrap=dsdn_http_end_call
                    LINKER:--wrap=clock_sleep,--wrap=clock_ticks)
file(GLOB wallet_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/products/phantom/apps/wallet/*.c)
add_library(phantom_mocked_wallet OBJECT ${wallet_sources})
target_link_libraries(phantom_mocked_wallet PUBLIC phantom_keyring phantom_libraries)
target_compile_options(phantom_mocked_wallet PRIVATE -O0)
target_link_options(phantom_mocked_wallet INTERFACE LINKER:--wrap=phantom_keys_point
                    LINKER:--wrap=main,--wrap=phantom_client_call,--wrap=dsdn_http_start,--wrap=clock_sleep,--wrap=clock_ticks)
target_link_libraries(test_phantom_replica PRIVATE phantom_views)
target_link_libraries(test_phantom_commands PRIVATE phantom_mocked_wallet)
target_link_libraries(test_phantom_payjoin_commands PRIVATE phantom_mocked_wallet)
target_link_options(test_phantom_pow_keys PRIVATE
                    LINKER:--wrap=randomx_get_flags,--wrap=randomx_alloc_cache,--wrap=randomx_init_cache,--wrap=randomx_release_cache
                    LINKER:--wrap=randomx_create_vm,--wrap=randomx_destroy_vm,--wrap=randomx_calculate_hash)
target_sources(test_phantom_signer PRIVATE ${PROJECT_SOURCE_DIR}/products/phantom/apps/signer/main.c ${PROJECT_SOURCE_DIR}/products/phantom/apps/signer/serve.c)
target_link_libraries(test_phantom_signer PRIVATE phantom_keyring)
target_link_options(test_phantom_signer PRIVATE LINKER:--wrap=main,--wrap=isatty)
foreach(program node miner)
  target_sources(test_phantom_${program}_main PRIVATE ${PROJECT_SOURCE_DIR}/products/phantom/apps/${program}/main.c)
  target_link_libraries(test_phantom_${program}_main PRIVATE dsdn_cli)
  target_link_options(test_phantom_${program}_main PRIVATE
                      LINKER:--wrap=main,--wrap=cli_main,--wrap=cli_run,--wrap=dsdn_sign_self_test)
endforeach()
target_link_options(test_phantom_node_main PRIVATE LINKER:--wrap=phantom_node_run,--wrap=phantom_cache_bench,--wrap=fork)
target_link_options(test_phantom_miner_main PRIVATE LINKER:--wrap=phantom_miner_mint,--wrap=clock_sleep)

# Golden fixtures.  The target phantom-fixtures records them again, with the catalogue's reference page.
set(fixtures ${CMAKE_CURRENT_SOURCE_DIR}/fixtures)
dsdn_test(fixture_phantom TARGETS dsdn-replay COMMAND dsdn-replay fixture check ${fixtures})
dsdn_test(check_phantom_fixtures COMMAND bash ${PROJECT_SOURCE_DIR}/tests/checks/check_phantom_fixtures.sh ${PROJECT_SOURCE_DIR})
foreach(recorder story links)
  add_executable(phantom-record-${recorder} record_${recorder}.c)
  target_link_libraries(phantom-record-${recorder} PRIVATE phantom_libraries dsdn_roles)
  target_compile_options(phantom-record-${recorder} PRIVATE -O0)
endforeach()
add_custom_target(phantom-fixtures
                  COMMAND phantom-record-story >${fixtures}/mine-bond-and-pay/story.txt
                  COMMAND phantom-record-links hub >${fixtures}/linked-hub/story.txt
                  COMMAND phantom-record-links shard >${fixtures}/linked-shard/story.txt
                  COMMAND dsdn-replay fixture bless ${fixtures}
                  COMMAND dsdn-reference phantom-catalogue >${PROJECT_SOURCE_DIR}/docs/reference/phantom-catalogue.md)
