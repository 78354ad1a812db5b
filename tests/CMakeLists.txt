# A hundred programs are linked; lld takes a third of the time of ld.
find_program(LLD ld.lld)
if(LLD)
  add_link_options(-fuse-ld=lld)
endif()

if(DSDN_FUZZ) # clang; one sanitized build serves the fuzzers and the tests
  add_subdirectory(fuzz)
endif()

find_package(PkgConfig REQUIRED)
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

# Every test_*.c is one program named after what it tests, in the folder that mirrors that of the source.  A first comment `/* link: --wrap=malloc ... */` asks the linker to
# put the test's own functions in place of the named ones.
file(GLOB_RECURSE unit_tests CONFIGURE_DEPENDS test_*.c)
foreach(source ${unit_tests})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  if(source MATCHES "/tests/services/([a-z]+)/[^/]*$")
    target_link_libraries(${name} PRIVATE dsdn_service_${CMAKE_MATCH_1} dsdn_cli)
  elseif(source MATCHES "/tests/(views|client|audit)/[^/]*$")
    target_link_libraries(${name} PRIVATE dsdn_${CMAKE_MATCH_1} dsdn_cli)
  endif()
  target_link_libraries(${name} PRIVATE $<TARGET_NAME_IF_EXISTS:dsdn_sinks> dsdn_roles dsdn_statemachine $<TARGET_NAME_IF_EXISTS:dsdn_adapters> dsdn_net dsdn_log PkgConfig::CMOCKA PkgConfig::JANSSON
                                        PkgConfig::SODIUM PkgConfig::ZSTD OpenSSL::Crypto PkgConfig::LMDB)
  target_compile_definitions(${name} PRIVATE DSDN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  # Optimising what runs once takes most of the time that a build takes; what is tested is optimised.
  target_compile_options(${name} PRIVATE -O0)
  file(READ ${source} first LIMIT 2048)
  if(first MATCHES "^/\\* link: ([^/]*)\\*/")
    string(REGEX MATCHALL "--[^ \n]+" wraps "${CMAKE_MATCH_1}")
    foreach(wrap ${wraps})
      target_link_options(${name} PRIVATE "LINKER:${wrap}")
    endforeach()
  endif()
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES TIMEOUT 300)
endforeach()

target_link_libraries(test_ed25519 PRIVATE m) # fesetround
target_link_libraries(test_wasm_real PRIVATE m)
target_link_libraries(test_wasm_run PRIVATE m)
target_link_libraries(test_wasm_witness PRIVATE dsdn_exec)
target_compile_definitions(test_wasm_witness PRIVATE DSDN_WASM_FILES="${CMAKE_CURRENT_BINARY_DIR}/wasm")
add_dependencies(test_wasm_witness wasm_modules)
find_library(NNG_LIBRARY nng REQUIRED)
target_link_libraries(test_carrier_nng PRIVATE ${NNG_LIBRARY}) # what the carrier speaks with
if(DSDN_SANITIZE)
  target_sources(test_ed25519 PRIVATE $<TARGET_OBJECTS:ed25519_checked>)
endif()
target_link_libraries(test_cli_table PRIVATE dsdn_cli)
# What the coordinator's part sees of log, node and publisher the test says.
foreach(name follow_status follow_sync follow_store reader_head submitter_trouble publisher_status publisher_first signer_floor signer_find
             shelf_settled outage_blobs)
  target_link_options(test_outage PRIVATE LINKER:--wrap=dsdn_${name})
endforeach()
target_link_libraries(test_height_cache PRIVATE dsdn_client)
target_sources(test_simulate_disk PRIVATE simulate/disk.c)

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
target_link_libraries(wasm-official PRIVATE PkgConfig::JANSSON)
target_link_libraries(wasm-compare PRIVATE PkgConfig::CMOCKA)
foreach(name test_accused test_node_errands test_node_play test_node_work test_reexecute test_wasm_decode test_wasm_run test_wasm_hostile wasm-official wasm-compare)
  target_link_libraries(${name} PRIVATE dsdn_exec)
  target_compile_definitions(${name} PRIVATE DSDN_WASM_FILES="${wasm_files}")
  add_dependencies(${name} wasm_modules)
endforeach()

add_dependencies(test_reexecute dsdn-replay test_schema)

# A Linux program as a workload: static, and without what the build adds to others.
add_executable(vm_guest vm/guest.c)
target_compile_options(vm_guest PRIVATE -fno-sanitize=all -O1)
target_link_options(vm_guest PRIVATE -static -fno-sanitize=all)
target_link_libraries(vm_guest PRIVATE dsdn_build)
target_link_libraries(test_vm PRIVATE dsdn_exec)
target_compile_definitions(test_vm PRIVATE DSDN_VM_GUEST="$<TARGET_FILE:vm_guest>")
add_dependencies(test_vm vm_guest)

# Whole networks in one thread (docs/contributing/testing.md).  Sockets, clocks, disks and signatures are the simulator's own.
file(GLOB simulate_sources CONFIGURE_DEPENDS simulate/*.c)
add_executable(dsdn-simulate ${simulate_sources} ${PROJECT_SOURCE_DIR}/services/host/fallback.c)
target_link_libraries(dsdn-simulate PRIVATE dsdn_build dsdn_cli dsdn_sinks dsdn_roles dsdn_statemachine dsdn_log)
target_link_options(dsdn-simulate PRIVATE LINKER:--wrap=opendir,--wrap=readdir,--wrap=closedir,--wrap=mmap,--wrap=madvise)
file(GLOB simulate_cases CONFIGURE_DEPENDS simulate/cases/*.txt) # networks that failed once
add_test(NAME simulate COMMAND dsdn-simulate --seeds 1000)
add_test(NAME simulate_cases COMMAND dsdn-simulate ${simulate_cases})
set_tests_properties(simulate PROPERTIES TIMEOUT 600 COST 50)

# The naive twin links nothing but log/: whatever it says about a log it did not get from the engine.  The player that
# compares the two and the generator of logs stand beside it.
# Of the network it has only the list of events.
set(twin ${PROJECT_SOURCE_DIR}/roles/events.c twin/facts.c twin/said.c twin/twin.c twin/system.c twin/committee.c twin/node.c twin/chunk.c
         twin/place.c twin/replica.c twin/chain.c twin/rent.c twin/receipt.c twin/work.c twin/ceremony.c twin/dispute.c twin/game.c)
add_library(twin STATIC ${twin})
target_link_libraries(twin PUBLIC dsdn_log)
target_sources(test_twin PRIVATE twin/player.c twin/invariants.c twin/shrink.c twin/wild.c twin/wild_events.c
                                 twin/wild_pieces.c twin/wild_scripts.c twin/wild_system.c twin/wild_nodes.c twin/wild_storage.c
                                 twin/wild_chain.c twin/wild_rent.c twin/wild_work.c twin/wild_game.c twin/wild_genesis.c)
target_link_libraries(test_twin PRIVATE twin)
target_sources(test_twin_seats PRIVATE twin/player.c twin/invariants.c twin/shrink.c twin/seats.c twin/seats_ceremony.c twin/seats_dispute.c)
target_link_libraries(test_twin_seats PRIVATE twin)

# Every folder of replay-fixtures/ is a test of its own, so that a failure is named after its story.
file(GLOB stories CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/replay-fixtures/*/story.txt)
foreach(story ${stories})
  get_filename_component(folder ${story} DIRECTORY)
  get_filename_component(name ${folder} NAME)
  add_test(NAME fixture_${name} COMMAND dsdn-replay fixture check ${folder})
  set_tests_properties(fixture_${name} PROPERTIES TIMEOUT 60)
endforeach()

# Checks of the tree itself.
add_test(NAME check_layers COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -P ${CMAKE_CURRENT_SOURCE_DIR}/checks/check_layers.cmake)
if(NOT DSDN_SANITIZE AND NOT DSDN_COVERAGE)
  # The reducers, and the threshold signatures and the VRF, which they may check.
  set(objects "$<TARGET_OBJECTS:dsdn_roles>;$<FILTER:$<TARGET_OBJECTS:dsdn_log>,INCLUDE,/schnorr/>")
  set(others "dsdn_roles.dir/(./)?(generator|authority|fixture|duties/dealer|neutral/bench_file|neutral/digest|.*/stories)")
  add_test(NAME check_purity COMMAND ${CMAKE_COMMAND} "-DOBJECTS=$<FILTER:${objects},EXCLUDE,${others}>" -DNM=${CMAKE_NM}
                                     -DALLOWED=${CMAKE_CURRENT_SOURCE_DIR}/checks/pure_symbols.txt
                                     -P ${CMAKE_CURRENT_SOURCE_DIR}/checks/check_purity.cmake)
endif()
# For test_cli_celestia.sh: archives with holes, and what an authority that leaves something out would sign.  For
# test_audit.sh: a log directory that grows.  For test_mirror.sh: one that goes on on another branch.
foreach(tool archive_cut batch_forge log_grow log_fork)
  add_executable(${tool} tools/${tool}.c)
  target_link_libraries(${tool} PRIVATE dsdn_build dsdn_log)
endforeach()
# For test_committee.sh and test_accuse.sh: a member that signs wrongly, and one that signs twice.
foreach(tool committee_liar sign_again)
  add_executable(${tool} tools/${tool}.c)
  target_link_libraries(${tool} PRIVATE dsdn_build dsdn_sinks dsdn_roles dsdn_statemachine dsdn_log)
endforeach()
# For test_bad_layers.sh: a line to a program that spoils what it answers.
add_executable(bad_line tools/bad_line.c)
target_link_libraries(bad_line PRIVATE dsdn_build Threads::Threads)
# For test_compute.sh: a node whose results are false.
file(GLOB node_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/apps/node/*.c)
add_executable(node_liar tools/node_liar.c ${node_sources})
target_link_libraries(node_liar PRIVATE dsdn_service_node dsdn_cli)
target_link_options(node_liar PRIVATE LINKER:--wrap=wasm_run,--wrap=dsdn_answer_head)
# For test_service.sh: a disk that fails.  For scripts/jitter: a busy machine.  Sanitizers take the same calls, so these go without them.
if(NOT DSDN_SANITIZE)
  foreach(preloaded fail_output fail_sync jitter)
    add_library(${preloaded} MODULE tools/${preloaded}.c)
    target_link_libraries(${preloaded} PRIVATE dsdn_build ${CMAKE_DL_LIBS})
    set_target_properties(${preloaded} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endforeach()
endif()
file(GLOB script_tests CONFIGURE_DEPENDS e2e/test_*.sh)
# Sanitized libraries are nothing to install.  What the others start are many slow processes whose parts have sanitized unit tests.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  list(FILTER script_tests EXCLUDE REGEX "test_(install|join|names|client|compute|programs|stories|network|self_repair|member_returns|nodes|retire|committee|first_committee|handoff|ingress|routes|contract|audit|begin|upgrade|mainnet|monitoring|mirror|big_files|dashboard|bad_layers)")
endif()
foreach(script ${script_tests})
  get_filename_component(name ${script} NAME_WE)
  add_test(NAME ${name} COMMAND bash ${script} $<TARGET_FILE_DIR:dsdn-replay>)
  set_tests_properties(${name} PROPERTIES TIMEOUT 1200 COST 100) # the longest, and they wait: they begin, and others fill the time
endforeach()

# docs/reference/ is what the programs' own tables say, and the example of docs/how-to/embed-the-engine.md does what is written there.
add_test(NAME check_reference COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:dsdn-reference> -DSOURCE_DIR=${PROJECT_SOURCE_DIR}
                                      -P ${CMAKE_CURRENT_SOURCE_DIR}/checks/check_reference.cmake)
add_executable(example_embed ${PROJECT_SOURCE_DIR}/docs/examples/embed.c)
target_link_libraries(example_embed PRIVATE dsdn_roles dsdn_statemachine dsdn_log)
add_test(NAME example_embed COMMAND example_embed)
set_tests_properties(example_embed PROPERTIES PASS_REGULAR_EXPRESSION
                     "root: dd515365bb48a3093278a54005dbdff76048946e7e4d10c79db50835740b1b16"
                                               FAIL_REGULAR_EXPRESSION "Sanitizer;runtime error;embed:")
# The same example, with a catalogue of its own, as the first released version had them: a program outside of the tree.
add_executable(released_embed released/outside/embed.c released/outside/roles/neutral/neutral.c)
target_include_directories(released_embed BEFORE PRIVATE released/outside)
target_link_libraries(released_embed PRIVATE dsdn_statemachine dsdn_log)
add_test(NAME released_embed COMMAND released_embed)
set_tests_properties(released_embed PROPERTIES PASS_REGULAR_EXPRESSION
                     "root: dd515365bb48a3093278a54005dbdff76048946e7e4d10c79db50835740b1b16"
                                               FAIL_REGULAR_EXPRESSION "Sanitizer;runtime error;embed:")
