# The real services in one thread under virtual time (docs/contributing/simulator.md).
file(GLOB platform_sources CONFIGURE_DEPENDS platform/*.c)
file(GLOB host_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/apps/host/*.c)
set_property(SOURCE ${PROJECT_SOURCE_DIR}/apps/host/main.c PROPERTY COMPILE_DEFINITIONS main=host_main)
set_property(SOURCE ${PROJECT_SOURCE_DIR}/apps/host/main.c PROPERTY COMPILE_OPTIONS -Wno-missing-prototypes)
add_library(dsdn_simulator OBJECT ${platform_sources} ${host_sources})
target_link_libraries(dsdn_simulator PUBLIC dsdn_service_coordinator dsdn_service_ledger dsdn_service_validator dsdn_service_node dsdn_service_gateway
                                            dsdn_service_s3 dsdn_client dsdn_wallet dsdn_cli dsdn_folders PkgConfig::SODIUM PkgConfig::ZSTD PkgConfig::LMDB)
# The platform names each function that it replaces in a line WRAP(type, name, ...; so do a few other files.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${platform_sources})
foreach(source ${platform_sources} faults/invariants.c players/disks.c scenarios/slashing.c)
  file(STRINGS ${source} wraps REGEX "^WRAP\\(")
  foreach(wrap ${wraps})
    string(REGEX REPLACE "^WRAP\\([^,]+, ([A-Za-z0-9_]+),.*" "\\1" name "${wrap}")
    target_link_options(dsdn_simulator INTERFACE LINKER:--wrap=${name})
  endforeach()
endforeach()

file(GLOB scenario_sources CONFIGURE_DEPENDS *.c abuses/*.c bench/*.c scenarios/*.c faults/*.c ledger/*.c players/*.c year/*.c)
add_executable(dsdn-simulator ${scenario_sources})
target_compile_options(dsdn-simulator PRIVATE -O1) # the time of a run goes to the services and the platform
target_link_libraries(dsdn-simulator PRIVATE dsdn_simulator dsdn_deploy dsdn_wallet test_fortified)
set_property(SOURCE faults/campaign.c platform/harsh.c PROPERTY COMPILE_DEFINITIONS DSDN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
set_property(SOURCE ledger/payments.c PROPERTY INCLUDE_DIRECTORIES $<TARGET_PROPERTY:dsdn_module,INTERFACE_INCLUDE_DIRECTORIES>)

# Each line SCENARIO(name, seeds) is a test.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scenario_sources})
foreach(source ${scenario_sources})
  file(STRINGS ${source} scenarios REGEX "^SCENARIO\\(.*, [1-9]")
  foreach(scenario ${scenarios})
    string(REGEX REPLACE "^SCENARIO\\(([a-z0-9_]+),.*" "\\1" name "${scenario}")
    dsdn_test(simulator_${name} TARGETS dsdn-simulator COMMAND dsdn-simulator ${name})
  endforeach()
endforeach()
