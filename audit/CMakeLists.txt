if(DSDN_SANITIZE) # what takes time is in the layers below
  add_compile_options(-O0)
endif()

# What dsdn-replay does: verification, re-execution, explanations and outage proofs.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_audit STATIC ${sources})
target_link_libraries(dsdn_audit PUBLIC dsdn_service_host_core dsdn_exec_core PRIVATE dsdn_capsule_page PkgConfig::ZSTD)
