add_compile_options(${DSDN_UPPER_LAYER})

# One library for each daemon.  Storage and compute each add their part of the node.
foreach(service coordinator gateway node validator)
  file(GLOB sources CONFIGURE_DEPENDS ${service}/*.c)
  add_library(dsdn_service_${service} STATIC ${sources})
  target_link_libraries(dsdn_service_${service} PUBLIC dsdn_remote)
endforeach()
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
target_link_libraries(dsdn_service_coordinator PUBLIC dsdn_service_sequencer PRIVATE PkgConfig::YAML)
target_link_libraries(dsdn_service_gateway PUBLIC dsdn_handler)
target_link_libraries(dsdn_service_node PUBLIC dsdn_compute)
target_link_libraries(dsdn_service_validator PUBLIC dsdn_compute)
dsdn_link_by_name()
