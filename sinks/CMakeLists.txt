# wasm/ and the filters of sandbox/ have lists of their own.
file(GLOB sources CONFIGURE_DEPENDS */*.c)
list(FILTER sources EXCLUDE REGEX "/(mirror|nats|wasm)/[^/]*$|/sandbox/rules\\.c$")
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
add_library(dsdn_sinks STATIC ${sources})
target_link_libraries(dsdn_sinks PUBLIC dsdn_build dsdn_roles dsdn_statemachine dsdn_net dsdn_log
                                 PRIVATE OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::ZSTD PkgConfig::LMDB PkgConfig::UTF8PROC PkgConfig::ISAL)

# Libraries of their own: only dsdn-mirror needs libpq and libnats.
pkg_check_modules(PQ IMPORTED_TARGET libpq)
pkg_check_modules(NATS libnats)
if(NOT PQ_FOUND OR NOT NATS_FOUND)
  message(STATUS "Left out: dsdn-mirror (install libpq-dev and libnats-dev)")
  return()
endif()
file(GLOB mirror_sources CONFIGURE_DEPENDS mirror/*.c)
add_library(dsdn_mirror STATIC ${mirror_sources})
target_link_libraries(dsdn_mirror PUBLIC dsdn_build dsdn_net dsdn_statemachine dsdn_log PRIVATE PkgConfig::PQ)
add_library(dsdn_nats STATIC nats/position.c nats/stream.c)
target_link_libraries(dsdn_nats PUBLIC dsdn_build dsdn_log PRIVATE ${NATS_LINK_LIBRARIES} PkgConfig::JANSSON PkgConfig::SODIUM)
target_include_directories(dsdn_nats SYSTEM PRIVATE ${NATS_INCLUDE_DIRS})
dsdn_link_by_name()
