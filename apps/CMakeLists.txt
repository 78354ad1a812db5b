add_compile_options(${DSDN_UPPER_LAYER})

# The command line, which is the same for all programs.
file(GLOB cli_sources CONFIGURE_DEPENDS cli/*.c)
add_library(dsdn_cli STATIC ${cli_sources})
target_link_libraries(dsdn_cli PUBLIC dsdn_build dsdn_ledger_module dsdn_views dsdn_sinks dsdn_adapters dsdn_log)

# The governance commands of dsdn-validator.
file(GLOB govern_sources CONFIGURE_DEPENDS validator/govern/*.c)
add_library(dsdn_govern STATIC ${govern_sources})
target_link_libraries(dsdn_govern PUBLIC dsdn_wallet dsdn_cli)

# program(NAME FOLDER LIBRARY...): a folder has main, options and terminal output; the libraries do the work.
function(program name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.c)
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARGN})
endfunction()

program(dsdn dsdn dsdn_playground dsdn_arweave dsdn_deploy dsdn_folders dsdn_wallet dsdn_client dsdn_service_s3 dsdn_cli)
program(dsdn-coordinator coordinator dsdn_service_coordinator dsdn_service_ledger dsdn_cli)
program(dsdn-devnet devnet dsdn_adapters dsdn_cli)
program(dsdn-host host dsdn_service_coordinator dsdn_service_validator dsdn_wallet dsdn_cli)
program(dsdn-ingress ingress dsdn_service_gateway dsdn_cli)
if(TARGET dsdn_mirror)
  program(dsdn-mirror mirror dsdn_service_mirror dsdn_cli)
  dsdn_loads_catalogues(dsdn-mirror)
endif()
program(dsdn-node node dsdn_service_node dsdn_dev dsdn_cli)
program(dsdn-replay replay dsdn_compute_audit dsdn_cli)
file(GLOB replay_servers CONFIGURE_DEPENDS replay/servers/*.c)
target_sources(dsdn-replay PRIVATE ${replay_servers})
program(dsdn-s3 s3 dsdn_service_s3 dsdn_cli)
program(dsdn-validator validator dsdn_govern dsdn_service_validator dsdn_cli)
dsdn_loads_catalogues(dsdn dsdn-coordinator dsdn-replay)
include(replay/lazy/lazy.cmake)

# The interpreter in the base `wasi`, which `dsdn` builds.
add_executable(dsdn-wasi wasi/main.c)
target_link_libraries(dsdn-wasi PRIVATE dsdn_workload)
target_link_options(dsdn-wasi PRIVATE LINKER:--as-needed)
add_dependencies(dsdn dsdn-wasi)

# The user's program has two more names.
foreach(name dsdn-agent storage-cli)
  add_custom_command(TARGET dsdn POST_BUILD COMMAND ${CMAKE_COMMAND} -E create_symlink dsdn $<TARGET_FILE_DIR:dsdn>/${name})
endforeach()

# Prints docs/reference/ from the programs' own tables; scripts/reference writes the files.
add_executable(dsdn-reference reference.c ../client/explain.c)
target_link_libraries(dsdn-reference PRIVATE dsdn_build dsdn_views dsdn_roles dsdn_statemachine dsdn_log)
