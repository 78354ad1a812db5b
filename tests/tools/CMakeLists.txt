# Programs and preloaded libraries that the scripts in tests/e2e use.

# For test_cli_celestia.sh: what an authority that leaves something out would sign.  For
# test_audit.sh: a log directory that grows.  For test_mirror.sh: one that goes on on another branch.
foreach(tool batch_forge log_grow log_fork)
  add_executable(${tool} ${tool}.c)
  target_link_libraries(${tool} PRIVATE dsdn_build dsdn_log)
endforeach()
target_link_libraries(log_fork PRIVATE dsdn_roles)
# For test_committee.sh and test_accuse.sh: a member that signs wrongly, and one that signs twice.
foreach(tool committee_liar sign_again)
  add_executable(${tool} ${tool}.c)
  target_link_libraries(${tool} PRIVATE dsdn_build dsdn_sinks dsdn_roles dsdn_statemachine dsdn_log)
endforeach()
# For the tests of upgrades: a genesis of a protocol version that `init` no longer creates.
add_executable(old_genesis old_genesis.c)
target_link_libraries(old_genesis PRIVATE dsdn_sinks)
# For scripts/determinism: the engine alone.
add_executable(replay_root replay_root.c)
target_link_libraries(replay_root PRIVATE dsdn_roles)
# For test_verifier.sh: the verdicts of dsdn-replay on many logs.
add_executable(verdicts verdicts.c)
target_link_libraries(verdicts PRIVATE dsdn_audit)
# For test_ledger_builds.sh and bench/ledger: a ledger of random events.
add_executable(ledger_log ledger_log.c)
target_link_libraries(ledger_log PRIVATE dsdn_audit dsdn_ledger_module)
dsdn_loads_catalogues(ledger_log)
# For test_false_preconfirmations.sh: a sequencer that does not keep its word.
add_executable(false_sequencer false_sequencer.c)
target_link_libraries(false_sequencer PRIVATE dsdn_audit dsdn_ledger_module dsdn_adapters)
dsdn_loads_catalogues(false_sequencer)
# For test_names.sh: a program that uses the shared client library.
add_executable(client_calls client_calls.c)
target_link_libraries(client_calls PRIVATE dsdn::client PkgConfig::CMOCKA PkgConfig::JANSSON Threads::Threads)
# For test_light_clients.sh: a peer that lies about rows, or has very many.
add_executable(rows_peer rows_peer.c)
target_link_libraries(rows_peer PRIVATE dsdn_service_host)
# For test_service_hosting.sh: requests that a node must refuse.
add_executable(service_calls service_calls.c)
target_link_libraries(service_calls PRIVATE dsdn_compute PkgConfig::CMOCKA)
# For test_bad_layers.sh: a line to a program that spoils what it answers.
add_executable(bad_line bad_line.c)
target_link_libraries(bad_line PRIVATE dsdn_net)
# For test_destinations.sh: file systems that lack a feature.
add_executable(refusing refusing.c)
target_link_libraries(refusing PRIVATE dsdn_build)
# For test_microvm.sh, test_microvm_exact.sh and bench/images: virtual machines without a network.
add_executable(machine machine.c ${PROJECT_SOURCE_DIR}/net/mux/mux.c)
target_link_libraries(machine PRIVATE dsdn_compute)
add_dependencies(machine dsdn-guest)
# For test_compute.sh: a node whose results are false.
file(GLOB node_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/apps/node/*.c)
add_executable(node_liar node_liar.c ${node_sources})
target_link_libraries(node_liar PRIVATE dsdn_service_node dsdn_dev dsdn_cli)
target_link_options(node_liar PRIVATE LINKER:--wrap=wasm_run,--wrap=dsdn_answer_head,--wrap=dsdn_product_check,--wrap=dsdn_vm_commit)
# For test_released_upgrade.sh: another date and other ports.  For test_serial_hashes.sh: a counter.
# For test_ledger_exactly_once.sh: power cuts.
# For test_service.sh: a disk that fails.  For tests/e2e/jitter: a busy machine.  Sanitizers take the same calls, so these go without them.
if(NOT DSDN_SANITIZE)
  foreach(preloaded days_ago fail_output fail_sync jitter note_syncs serial_bytes stored_network wrong_leaf)
    add_library(${preloaded} MODULE ${preloaded}.c)
    target_link_libraries(${preloaded} PRIVATE dsdn_build ${CMAKE_DL_LIBS})
    set_target_properties(${preloaded} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endforeach()
endif()

# For test_governance.sh: bin/next has these programs as a later release would build them, with one more protocol version.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  add_library(next_release OBJECT next_release.c)
  target_link_libraries(next_release PRIVATE dsdn_build)
  foreach(program dsdn-coordinator dsdn-replay dsdn-validator)
    add_executable(${program}-next $<TARGET_OBJECTS:${program}> $<TARGET_OBJECTS:next_release>)
    get_target_property(linked ${program} LINK_LIBRARIES)
    target_link_libraries(${program}-next PRIVATE ${linked})
    target_link_options(${program}-next PRIVATE LINKER:--wrap=dsdn_catalogue,--strip-debug)
    set_target_properties(${program}-next PROPERTIES OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/next)
  endforeach()
endif()

# All that the scripts use besides the programs.
get_property(tools DIRECTORY PROPERTY BUILDSYSTEM_TARGETS)
add_custom_target(test-tools ALL)
add_dependencies(test-tools ${tools} archive_cut link-compare test_schema vm_guest wasm-compare wasm-official)
if(TARGET bench-old-network)
  add_dependencies(test-tools bench-contestant bench-old-network bench-race)
endif()
