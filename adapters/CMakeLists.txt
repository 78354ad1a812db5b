file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
if(sources)
  pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87)
  add_library(dsdn_adapters STATIC ${sources})
  target_link_libraries(dsdn_adapters PUBLIC dsdn_build dsdn_net dsdn_log PRIVATE OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::JANSSON
                                             PkgConfig::CURL ${WSLAY_LIBRARY} PkgConfig::ZSTD)
endif()
dsdn_link_by_name()
