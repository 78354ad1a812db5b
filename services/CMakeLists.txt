if(DSDN_SANITIZE) # what takes time is in the layers below
  add_compile_options(-O0)
endif()

pkg_check_modules(TOML REQUIRED IMPORTED_TARGET tomlplusplus>=3.3)

# The host, and one library for each daemon that runs on it (docs/explanation/architecture.md).
foreach(service host coordinator node validator gateway mirror s3)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${service}/*.c ${service}/*.cc)
  add_library(dsdn_service_${service} STATIC ${sources})
  if(NOT service STREQUAL "host")
    target_link_libraries(dsdn_service_${service} PUBLIC dsdn_service_host)
  endif()
endforeach()
target_link_libraries(dsdn_service_host PUBLIC dsdn_build dsdn_views dsdn_adapters dsdn_sinks dsdn_roles dsdn_statemachine dsdn_net dsdn_log
                                               PkgConfig::JANSSON PkgConfig::SODIUM)
target_link_libraries(dsdn_service_host PRIVATE PkgConfig::TOML)
dsdn_embed(dsdn_service_host host/openapi_docs.html openapi_docs_html)
dsdn_embed(dsdn_service_host host/openapi_docs.js openapi_docs_js)
target_link_libraries(dsdn_service_node PUBLIC dsdn_exec)
target_link_libraries(dsdn_service_validator PUBLIC dsdn_exec)
target_link_libraries(dsdn_service_gateway PUBLIC dsdn_handler)
target_link_libraries(dsdn_service_mirror PUBLIC dsdn_mirror dsdn_nats)
target_link_libraries(dsdn_service_s3 PRIVATE OpenSSL::Crypto)

# The child process for mDNS and port mapping.  Nothing else links these libraries, and it links no other of ours.
pkg_check_modules(LAN IMPORTED_TARGET avahi-core miniupnpc)
find_library(NATPMP_LIBRARY natpmp)
if(LAN_FOUND AND NATPMP_LIBRARY)
  file(GLOB sources CONFIGURE_DEPENDS lan/*.c)
  add_executable(dsdn-lan ${sources} ../net/link/ip.c)
  if(DSDN_SANITIZE)
    target_compile_definitions(dsdn-lan PRIVATE DSDN_SANITIZED)
  endif()
  target_link_libraries(dsdn-lan PRIVATE dsdn_build PkgConfig::LAN ${NATPMP_LIBRARY})
else()
  message(STATUS "avahi-core, miniupnpc or libnatpmp is missing: building without mDNS and port mapping")
endif()
