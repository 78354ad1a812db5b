if(DSDN_SANITIZE) # what takes time is in the layers below
  add_compile_options(-O0)
endif()

# What dsdn-replay does: verification, explanations and outage proofs.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/audit/browser/")
add_library(dsdn_audit STATIC ${sources})
target_link_libraries(dsdn_audit PUBLIC dsdn_service_host PRIVATE dsdn_capsule_page PkgConfig::ZSTD)
