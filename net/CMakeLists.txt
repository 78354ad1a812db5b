# The shells that every listening program shares: HTTP on an event loop.
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.75)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
find_library(WSLAY_LIBRARY wslay REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_net STATIC ${sources})
target_link_libraries(dsdn_net PUBLIC dsdn_build dsdn_log PkgConfig::UV PRIVATE PkgConfig::MICROHTTPD ${WSLAY_LIBRARY}
                                                                                OpenSSL::Crypto)
