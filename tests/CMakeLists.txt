if(NOT TARGET dsdn-mirror)
  message(STATUS "Left out: the tests, which need dsdn-mirror")
  return()
endif()

add_link_options(${DSDN_FAST_LINK})
# Each program would contain a copy of the libraries' debugging information: 6 GB in all.  The debug and sanitizer presets keep it.
add_link_options($<$<CONFIG:Release>:LINKER:--strip-debug>)

find_package(PkgConfig REQUIRED)
include(${PROJECT_SOURCE_DIR}/cmake/cmocka.cmake)
dsdn_link_by_name()

include(tiers.cmake)
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/support/scratch.cmake)

# Everything that is installed, and the libraries that it is made of.
add_custom_target(programs)
add_dependencies(programs completions) # of packaging/, which comes later
list(REMOVE_ITEM folders bench tests)
foreach(folder ${folders})
  get_property(targets DIRECTORY ${PROJECT_SOURCE_DIR}/${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    add_dependencies(programs ${target})
  endforeach()
endforeach()

if(DSDN_FUZZ OR NOT CMAKE_BUILD_TYPE STREQUAL "Debug") # one sanitized build serves the fuzzers and the tests
  add_subdirectory(fuzz)
endif()

add_library(test_entropy OBJECT support/entropy.c)
target_link_libraries(test_entropy PRIVATE dsdn_build PkgConfig::SODIUM)
target_link_options(test_entropy INTERFACE LINKER:--wrap=getrandom)

add_library(test_fortified OBJECT support/fortified.c)

# Under clang's AddressSanitizer, every program gets a fast path for short copies.
if(DSDN_SANITIZE MATCHES "address" AND CMAKE_C_COMPILER_ID MATCHES "Clang" AND CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  add_library(asan_copy STATIC support/asan_copy.c)
  target_include_directories(asan_copy PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(asan_copy PRIVATE -O2 -fno-sanitize=all -fno-builtin -fno-vectorize -fno-unroll-loops)
  target_link_libraries(dsdn_build INTERFACE $<BUILD_INTERFACE:asan_copy>)
  set(in_programs "$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>")
  target_link_options(asan_copy INTERFACE $<${in_programs}:LINKER:--wrap=__asan_memcpy> $<${in_programs}:LINKER:--wrap=__asan_memset>)

  add_executable(check_asan_copy checks/check_asan_copy.c $<TARGET_OBJECTS:asan_copy>)
  target_include_directories(check_asan_copy PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(check_asan_copy PRIVATE -fno-sanitize=all)
  target_link_libraries(check_asan_copy PRIVATE PkgConfig::CMOCKA)
  dsdn_test(check_asan_copy TARGETS check_asan_copy COMMAND check_asan_copy)
endif()

# Every test_*.c is one program, named after what it tests, in the folder that mirrors the source's.  A first comment
# `/* link: --wrap=malloc dsdn_wallet ... */` asks the linker to put the test's own functions in place of the named ones, and
# names further libraries.
file(GLOB_RECURSE unit_tests CONFIGURE_DEPENDS test_*.c)
list(FILTER unit_tests EXCLUDE REGEX "/tests/phantom/")
get_target_property(has_quic dsdn_net HAS_QUIC)
if(NOT has_quic)
  list(FILTER unit_tests EXCLUDE REGEX "/test_quic_sessions\\.c$")
endif()
if(NOT TARGET dsdn-lan)
  list(FILTER unit_tests EXCLUDE REGEX "/test_mdns\\.c$")
endif()
foreach(source ${unit_tests})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  if(source MATCHES "/tests/(services|network)/([a-z0-9]+)/")
    target_link_libraries(${name} PRIVATE dsdn_service_${CMAKE_MATCH_2} dsdn_cli)
  elseif(source MATCHES "/tests/(ledger)/service/|/tests/storage/(s3)/")
    target_link_libraries(${name} PRIVATE dsdn_service_${CMAKE_MATCH_1}${CMAKE_MATCH_2} dsdn_cli)
  elseif(source MATCHES "/(views|client|remote)/[^/]*$")
    target_link_libraries(${name} PRIVATE dsdn_${CMAKE_MATCH_1} dsdn_cli)
  elseif(source MATCHES "/tests/audit/[^/]*$")
    target_link_libraries(${name} PRIVATE dsdn_compute_audit dsdn_cli)
  endif()
  if(NOT source MATCHES "/tests/(log|net|statemachine|roles|adapters)/") # these lie below the sinks; exceptions follow
    target_link_libraries(${name} PRIVATE dsdn_compute dsdn_ledger_module)
  endif()
  target_link_libraries(${name} PRIVATE dsdn_roles dsdn_statemachine $<TARGET_NAME_IF_EXISTS:dsdn_adapters> dsdn_net dsdn_log PkgConfig::CMOCKA PkgConfig::JANSSON
                                        PkgConfig::SODIUM PkgConfig::ZSTD OpenSSL::Crypto PkgConfig::LMDB)
  if(NOT source MATCHES "/tests/(net|adapters|sdks|services/host|storage/remote)/") # these talk to other processes, which must not draw the same numbers
    target_link_libraries(${name} PRIVATE test_entropy)
  endif()
  target_compile_definitions(${name} PRIVATE DSDN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  # Optimising what runs once takes most of the time that a build takes; what is tested is optimised.
  target_compile_options(${name} PRIVATE -O0)
  file(READ ${source} first LIMIT 2048)
  if(first MATCHES "^/\\* link: ([^/]*)\\*/")
    string(REGEX MATCHALL "[^ \n]+" words "${CMAKE_MATCH_1}")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source}) # or an edit of that comment has no effect
    foreach(word ${words})
      if(word MATCHES "^--wrap=(open|openat|poll|recv)$")
        target_link_libraries(${name} PRIVATE test_fortified)
      endif()
      if(word MATCHES "^--")
        target_link_options(${name} PRIVATE "LINKER:${word}")
      elseif(word MATCHES "^dsdn_")
        target_link_libraries(${name} PRIVATE ${word})
      endif()
    endforeach()
  endif()
  dsdn_test(${name} TARGETS ${name} COMMAND ${name})
endforeach()

# These spend much of their time in their own loops.
foreach(name archive checkpoint dht dht_crowd download failed_sync index placement thousand twin upload)
  target_compile_options(test_${name} PRIVATE -O1)
endforeach()

# These sign and verify the same messages many times.
add_library(test_memo OBJECT support/memo.c)
target_link_libraries(test_memo PRIVATE dsdn_build)
target_link_options(test_memo INTERFACE LINKER:--wrap=dsdn_sign_key_from_seed,--wrap=dsdn_sign,--wrap=dsdn_verify,--wrap=dsdn_verify_many)
foreach(name beacons committee_turns engine_memory engine_properties epochs_simulate follow_damage follow_retention follow_switch money_year node node_leaving node_parcels publish_crash rebalance repair replay_commands state_files storage_v2 thousand twin twin_seats upload)
  target_link_libraries(test_${name} PRIVATE test_memo)
endforeach()

# What single tests need beyond that.
target_link_libraries(test_ed25519 PRIVATE m) # fesetround, fma
foreach(name carrier certify certify_log da_conformance dispute_journals dispute_receipts dispute_stakes disputes failed_sync follow_switch
             stake_price stake_weights validator_reports)
  target_link_libraries(test_${name} PRIVATE dsdn_sinks)
endforeach()
target_sources(test_ed25519 PRIVATE log/ed25519_baseline.c)
# Shifts and indexes are those of the other back ends, which have their sanitizers.
set_property(SOURCE log/ed25519_baseline.c PROPERTY COMPILE_OPTIONS -O1 -g0 -Wno-psabi -fno-sanitize=all)
string(COMPARE NOTEQUAL "${DSDN_SANITIZE}" "" sanitized)
target_compile_definitions(test_thousand PRIVATE SANITIZED=${sanitized})
target_link_libraries(test_wasm_real PRIVATE m)
target_link_libraries(test_wasm_run PRIVATE m)
target_link_libraries(test_wasm_witness PRIVATE dsdn_compute)
target_compile_definitions(test_wasm_witness PRIVATE DSDN_WASM_FILES="${CMAKE_CURRENT_BINARY_DIR}/wasm")
add_dependencies(test_wasm_witness wasm_modules)
target_link_libraries(test_link PRIVATE OpenSSL::SSL)
target_link_libraries(test_server_tls PRIVATE OpenSSL::SSL)
target_link_libraries(test_head_socket PRIVATE OpenSSL::SSL)
pkg_check_modules(PQ REQUIRED IMPORTED_TARGET libpq)
target_link_libraries(test_mirror_postgres PRIVATE PkgConfig::PQ)
if(TARGET test_mdns)
  target_link_libraries(test_mdns PRIVATE ${LAN_LDFLAGS})
endif()
if(DSDN_SANITIZE)
  target_sources(test_ed25519 PRIVATE $<TARGET_OBJECTS:ed25519_checked>)
  target_sources(test_hash PRIVATE $<TARGET_OBJECTS:sha256_checked>)
endif()
file(GLOB portable CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/products/audit/browser/portable/*.c)
target_sources(test_portable PRIVATE ${portable})
file(GLOB replay_commands CONFIGURE_DEPENDS audit/commands/*.c)
target_sources(test_replay_commands PRIVATE ${replay_commands})
target_link_libraries(test_cli_table PRIVATE dsdn_cli)
foreach(name coordinator_requests public_output)
  target_sources(test_${name} PRIVATE ${PROJECT_SOURCE_DIR}/apps/cli/request.c)
endforeach()
# These contain a whole program, and call its main (support/command_lines.h).
foreach(name coordinator_main devnet_main dsdn_buckets dsdn_files dsdn_main dsdn_payments dsdn_projects dsdn_reports ingress_main mirror_main node_main replay_main s3_main validator_main)
  string(REGEX REPLACE "(-dsdn)?_.*" "" program dsdn-${name})
  get_target_property(linked ${program} LINK_LIBRARIES)
  target_link_libraries(test_${name} PRIVATE ${linked})
  target_sources(test_${name} PRIVATE $<TARGET_OBJECTS:${program}>)
  target_link_options(test_${name} PRIVATE LINKER:--wrap=main,--wrap=cli_main,--wrap=cli_run,--wrap=dsdn_sign_self_test)
  add_dependencies(test_${name} ${program})
endforeach()
foreach(name language game governance market)
  target_link_libraries(test_${name} PRIVATE dsdn_views)
endforeach()
# What the coordinator's part sees of log, node and publisher the test says.
foreach(name follow_status follow_sync follow_store submitter_trouble publisher_status publisher_first signer_floor signer_find
             shelf_settled outage_blobs fallback_confirms_clock)
  target_link_options(test_outage PRIVATE LINKER:--wrap=dsdn_${name})
endforeach()
target_link_options(test_outage PRIVATE LINKER:--wrap=clock_ticks LINKER:--wrap=clock_time)
target_link_libraries(test_sdk_options PRIVATE dsdn_sdk_objects)
target_link_libraries(test_sdk_handle PRIVATE dsdn_sdk_objects)
target_link_libraries(test_wallet PRIVATE dsdn_wallet)
target_link_libraries(test_project PRIVATE dsdn_deploy)
target_link_libraries(test_recipe PRIVATE dsdn_deploy)
target_link_libraries(test_service_plan PRIVATE dsdn_deploy)
target_link_libraries(test_deploy_tool PRIVATE dsdn_deploy)
target_link_libraries(test_handler PRIVATE dsdn_handler)
target_link_libraries(test_matrix_kernels PRIVATE dsdn_compute)
set_tests_properties(test_matrix_kernels PROPERTIES ENVIRONMENT POCL_CACHE_DIR=${CMAKE_CURRENT_BINARY_DIR}/opencl-cache)
target_link_libraries(test_folders PRIVATE dsdn_folders)
target_link_libraries(test_height_cache PRIVATE dsdn_client)

# What runs WebAssembly, on modules that are text here.
find_program(WAT2WASM wat2wasm REQUIRED)
set(wasm_files ${CMAKE_CURRENT_BINARY_DIR}/wasm)
file(MAKE_DIRECTORY ${wasm_files})
file(GLOB wasm_texts CONFIGURE_DEPENDS wasm/*.wat official/*.wat)
foreach(text ${wasm_texts})
  get_filename_component(name ${text} NAME_WE)
  add_custom_command(OUTPUT ${wasm_files}/${name}.wasm COMMAND ${WAT2WASM} ${text} -o ${wasm_files}/${name}.wasm DEPENDS ${text})
  list(APPEND wasm_modules ${wasm_files}/${name}.wasm)
endforeach()
add_custom_target(wasm_modules DEPENDS ${wasm_modules})
add_executable(wasm-official official/main.c official/machine.c)
add_executable(wasm-compare official/compare.c official/machine.c)
add_executable(link-compare official/link_compare.c)
target_link_libraries(link-compare PRIVATE PkgConfig::CMOCKA)
target_link_libraries(wasm-official PRIVATE PkgConfig::JANSSON)
target_link_libraries(wasm-compare PRIVATE PkgConfig::CMOCKA)
foreach(name test_accused test_node_beat test_node_bid test_node_crew test_node_errands test_node_market test_node_play test_node_work test_reexecute test_wasm_decode test_wasm_generated test_wasm_run test_wasm_hostile test_wasi_local wasm-official wasm-compare
             link-compare test_wasi_initialize test_wasi_link test_wasi_refusals test_wasi_dispute)
  target_link_libraries(${name} PRIVATE dsdn_compute)
  target_compile_definitions(${name} PRIVATE DSDN_WASM_FILES="${wasm_files}")
  add_dependencies(${name} wasm_modules)
endforeach()

# wabt drops the option of a feature once that is on by default.
execute_process(COMMAND ${WAT2WASM} --help OUTPUT_VARIABLE wat_help)
string(REGEX MATCHALL "--enable-(exceptions|threads|tail-call|memory64|multi-memory|extended-const)" wat_features "${wat_help}")
list(JOIN wat_features " " wat_features)
foreach(name large_modules ledger_calls ledger_strict ledger_load wasi_initialize wasi_link wasi_refusals wasi_dispute workload handler_requests replay_commands rules)
  target_compile_definitions(test_${name} PRIVATE DSDN_WAT2WASM="${WAT2WASM}" "DSDN_WAT_FEATURES=\"${wat_features}\"")
endforeach()

add_dependencies(test_reexecute dsdn-replay test_schema)

# A Linux program as a workload: static, and without what the build adds to others.
foreach(name guest command)
  add_executable(vm_${name} vm/${name}.c)
  target_compile_options(vm_${name} PRIVATE -fno-sanitize=all -O1)
  target_link_options(vm_${name} PRIVATE -static -fno-sanitize=all)
  target_link_libraries(vm_${name} PRIVATE dsdn_build)
endforeach()
foreach(name guest_batch guest_kept guest_layers guest_service image_task hosting_admission hosting_data hosting_supervision service_year)
  target_compile_definitions(test_${name} PRIVATE DSDN_VM_COMMAND="$<TARGET_FILE:vm_command>")
  add_dependencies(test_${name} vm_command dsdn-guest)
endforeach()
target_link_libraries(test_vm PRIVATE dsdn_compute)
target_link_libraries(test_vm_group PRIVATE dsdn_compute)
target_compile_definitions(test_vm PRIVATE DSDN_VM_GUEST="$<TARGET_FILE:vm_guest>")
add_dependencies(test_vm vm_guest)

# Tests build these catalogues as a user would.  The targets give their flags to editors and the linter.
include(${PROJECT_SOURCE_DIR}/packaging/dsdn-catalogue.cmake)
dsdn_add_catalogue(catalogue_tickets ${PROJECT_SOURCE_DIR}/examples/ledger/tickets.c)
dsdn_add_catalogue(catalogue_library e2e/library/library.c)
dsdn_add_catalogue(catalogue_purses e2e/purses/purses.c)
dsdn_add_catalogue(catalogue_club e2e/club/club.c)
dsdn_add_catalogue(catalogue_faulty_bank matrix/bank/bank.c)
dsdn_add_catalogue(catalogue_lender e2e/lender/lender.c)
target_compile_options(catalogue_lender PRIVATE ${DSDN_INLINED_REDUCERS})
dsdn_add_catalogue(catalogue_hall e2e/hall/hall.c)
dsdn_add_catalogue(catalogue_bank e2e/bank/bank.c)
set_target_properties(catalogue_bank catalogue_club catalogue_faulty_bank catalogue_hall catalogue_purses PROPERTIES EXCLUDE_FROM_ALL ON)
target_link_libraries(test_undo PRIVATE dsdn_module)
target_link_libraries(test_open_batch PRIVATE dsdn_module)
dsdn_add_catalogue(catalogue_market e2e/market/market.c)
set_target_properties(catalogue_tickets catalogue_library catalogue_market PROPERTIES EXCLUDE_FROM_ALL ON)

# Every folder of replay-fixtures/ is a test of its own, so that a failure is named after its story.
file(GLOB stories CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/replay-fixtures/*/story.txt)
foreach(story ${stories})
  get_filename_component(folder ${story} DIRECTORY)
  get_filename_component(name ${folder} NAME)
  dsdn_test(fixture_${name} TARGETS dsdn-replay COMMAND dsdn-replay fixture check --newest ${folder})
endforeach()

# What ThreadSanitizer runs: `cmake --build --preset tsan --target threaded`, then `ctest -L threads`.  A test that starts threads, itself or
# in a library, belongs here; tests/e2e adds the daemons.
set(threaded test_hash_thread test_hosting_admission test_hosting_data test_hosting_supervision
             test_mux_link test_volume test_carrier test_carrier_limits test_celestia_client test_celestia_hostile test_certified_log test_checkpoint test_chunks test_chunks_index test_crash_replay
             test_dashboard_reader test_engine_properties test_fixture_statements test_join_fetch test_join_links test_lines test_outage_span test_packs test_reexecute test_takeover test_tree
             test_s3_api test_s3_stored test_sdk_handle test_wasm_run test_workers test_deploy_runs test_channel test_engine_threads test_s3_answers test_nats_stream
             test_follow_ahead test_ledger_calls test_replay_groups test_s3_screen test_s3_access test_s3_encryption test_s3_post test_s3_versions test_sign)
add_custom_target(threaded)
add_dependencies(threaded ${threaded})
set_property(TEST ${threaded} APPEND PROPERTY LABELS threads)

foreach(folder tools checks e2e simulator twin)
  add_subdirectory(${folder})
endforeach()
if(TARGET phantom_libraries)
  add_subdirectory(phantom)
endif()
dsdn_write_test_list()
