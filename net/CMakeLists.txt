# What programs need from the operating system: clock, event loop, job pool, HTTP and the RPC transport.
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.75)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44.2)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87)
pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares>=1.18)
find_library(WSLAY_LIBRARY wslay REQUIRED)
find_library(NNG_LIBRARY nng REQUIRED)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_net STATIC ${sources})
target_link_libraries(dsdn_net PUBLIC dsdn_build dsdn_log PkgConfig::UV
                               PRIVATE PkgConfig::MICROHTTPD PkgConfig::GNUTLS PkgConfig::CURL PkgConfig::CARES ${WSLAY_LIBRARY} ${NNG_LIBRARY} OpenSSL::SSL PkgConfig::SODIUM)
