# Exclusion patterns are apart, because `dsdn-replay exec` needs nothing else from here.
file(GLOB sources CONFIGURE_DEPENDS patterns/*.c)
add_library(dsdn_patterns STATIC ${sources})
target_link_libraries(dsdn_patterns PUBLIC dsdn_sinks)

# Formats and state machines, which need no host.
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
file(GLOB sources CONFIGURE_DEPENDS buckets/*.c files/*.c files/format/*.c formats/*/*.c gateway/*.c)
list(FILTER sources EXCLUDE REGEX "/s3/jwt\\.c$")
add_library(dsdn_storage STATIC ${sources})
target_link_libraries(dsdn_storage PUBLIC dsdn_patterns dsdn_sinks
                                   PRIVATE OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::ZSTD PkgConfig::LMDB PkgConfig::UTF8PROC
                                           PkgConfig::ISAL PkgConfig::EXPAT)

# A library of its own, because libjose starts OpenSSL's random generator when it is loaded.  Only dsdn-s3 calls it, and `dsdn`, which has
# other parts of that daemon, must not load it.
pkg_check_modules(JOSE REQUIRED jose>=11)
list(JOIN JOSE_LINK_LIBRARIES "," jose_libraries)
add_library(dsdn_jwt STATIC formats/s3/jwt.c)
target_link_libraries(dsdn_jwt PUBLIC dsdn_build dsdn_log PkgConfig::JANSSON
                               PRIVATE -Wl,--push-state,--as-needed,${jose_libraries},--pop-state OpenSSL::Crypto PkgConfig::SODIUM)
target_include_directories(dsdn_jwt SYSTEM PRIVATE ${JOSE_INCLUDE_DIRS})

add_compile_options(${DSDN_UPPER_LAYER})

# Buckets and paid reads on a follower, for daemons and clients alike.
file(GLOB sources CONFIGURE_DEPENDS remote/*.c)
add_library(dsdn_remote STATIC ${sources})
target_link_libraries(dsdn_remote PUBLIC dsdn_storage dsdn_service_host)

file(GLOB sources CONFIGURE_DEPENDS s3/*.c)
add_library(dsdn_service_s3 STATIC ${sources})
target_link_libraries(dsdn_service_s3 PUBLIC dsdn_remote dsdn_jwt PRIVATE OpenSSL::Crypto)

file(GLOB sources CONFIGURE_DEPENDS node/*.c)
target_sources(dsdn_service_node PRIVATE ${sources})
dsdn_link_by_name()
