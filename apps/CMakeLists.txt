if(DSDN_SANITIZE) # what takes time is in the layers below
  add_compile_options(-O0)
endif()

# The command line, which is the same for all programs.
file(GLOB cli_sources CONFIGURE_DEPENDS cli/*.c)
add_library(dsdn_cli STATIC ${cli_sources})
target_link_libraries(dsdn_cli PUBLIC dsdn_build dsdn_views dsdn_sinks dsdn_adapters dsdn_log)

# The governance commands of dsdn-validator.
file(GLOB govern_sources CONFIGURE_DEPENDS validator/govern/*.c)
add_library(dsdn_govern STATIC ${govern_sources})
target_link_libraries(dsdn_govern PUBLIC dsdn_wallet dsdn_cli)

# program(NAME FOLDER LIBRARY...): a folder has main, options and terminal output; the libraries do the work.
function(program name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.c)
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARGN} dsdn_cli)
endfunction()

program(dsdn dsdn dsdn_playground dsdn_arweave dsdn_deploy dsdn_folders dsdn_wallet dsdn_client)
program(dsdn-coordinator coordinator dsdn_service_coordinator)
program(dsdn-devnet devnet dsdn_adapters)
program(dsdn-ingress ingress dsdn_service_gateway)
if(TARGET dsdn_mirror)
  program(dsdn-mirror mirror dsdn_service_mirror)
  dsdn_loads_catalogues(dsdn-mirror)
endif()
program(dsdn-node node dsdn_service_node dsdn_dev)
program(dsdn-replay replay dsdn_audit)
program(dsdn-s3 s3 dsdn_service_s3)
program(dsdn-validator validator dsdn_govern dsdn_service_validator)
dsdn_loads_catalogues(dsdn dsdn-coordinator dsdn-replay)

# The interpreter in the base `wasi`, which `dsdn` builds.
add_executable(dsdn-wasi wasi/main.c)
target_link_libraries(dsdn-wasi PRIVATE dsdn_exec)
target_link_options(dsdn-wasi PRIVATE LINKER:--as-needed)
add_dependencies(dsdn dsdn-wasi)

# The user's program has two more names.
foreach(name dsdn-agent storage-cli)
  add_custom_command(TARGET dsdn POST_BUILD COMMAND ${CMAKE_COMMAND} -E create_symlink dsdn $<TARGET_FILE_DIR:dsdn>/${name})
endforeach()

# Prints docs/reference/ from the programs' own tables; scripts/reference writes the files.
add_executable(dsdn-reference reference.c ../client/explain.c)
target_link_libraries(dsdn-reference PRIVATE dsdn_build dsdn_views dsdn_roles dsdn_statemachine dsdn_log)
