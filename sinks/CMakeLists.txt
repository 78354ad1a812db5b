# Runs WebAssembly.  A library of its own: only programs that run workloads need wabt and C++.
find_package(wabt CONFIG REQUIRED) # its version file matches exact versions only
if(wabt_VERSION VERSION_LESS 1.0.32)
  message(FATAL_ERROR "wabt 1.0.32 or later is required; found ${wabt_VERSION}")
endif()
file(GLOB exec_sources CONFIGURE_DEPENDS exec/*.c exec/wasm/*.c exec/wasm/*.cc exec/ledger/*.c exec/wasi/*.c exec/vm/*.c exec/qemu/*.c exec/image/*.c exec/matrix/*.c)
add_library(dsdn_exec STATIC ${exec_sources})
dsdn_embed(dsdn_exec exec/wasi/adapter.wasm dsdn_wasi_adapter_module)
target_link_libraries(dsdn_exec PUBLIC dsdn_build dsdn_roles dsdn_log PRIVATE wabt::wabt PkgConfig::JANSSON PkgConfig::ZSTD Threads::Threads m ${CMAKE_DL_LIBS})
# Floats are rounded after each operation and never joined; fast.c needs calls in tail position to be jumps, in every build.
set_source_files_properties(exec/wasm/exact.c exec/wasm/fast.c PROPERTIES COMPILE_OPTIONS
                            "-O2;-ffp-contract=off;-fno-fast-math;-fno-math-errno;-foptimize-sibling-calls")
# gcc would use string instructions, which take longer to start than the C library takes for a row or a page.
set_source_files_properties(exec/ledger/host.c exec/ledger/instance.c exec/ledger/rows.c PROPERTIES COMPILE_OPTIONS -fno-builtin-memset)
set_source_files_properties(exec/matrix/avx2.c exec/matrix/portable.c PROPERTIES COMPILE_OPTIONS -O3)
set_source_files_properties(exec/wasm/decode.cc PROPERTIES COMPILE_OPTIONS "-Wno-shadow;-Wno-conversion;-Wno-unused-parameter")
if(DSDN_REPLAY_ONLY)
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS */*.c)
list(FILTER sources EXCLUDE REGEX "/(mirror|nats|exec|handler)/[^/]*$|/s3/jwt\\.c$")
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
add_library(dsdn_sinks STATIC ${sources})
target_link_libraries(dsdn_sinks PUBLIC dsdn_build dsdn_roles dsdn_statemachine dsdn_net dsdn_log
                                 PRIVATE OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::ZSTD PkgConfig::LMDB PkgConfig::UTF8PROC
                                         PkgConfig::ISAL PkgConfig::EXPAT)
set_source_files_properties(files/name_key.c files/unicode.c PROPERTIES INCLUDE_DIRECTORIES "${UTF8PROC_INCLUDE_DIRS}")
set_source_files_properties(erasure/code.c gateway/gzip_cache.c s3/checksum.c PROPERTIES INCLUDE_DIRECTORIES "${ISAL_INCLUDE_DIRS}")
set_source_files_properties(s3/xml_read.c PROPERTIES INCLUDE_DIRECTORIES "${EXPAT_INCLUDE_DIRS}")
target_link_libraries(dsdn_exec PRIVATE dsdn_sinks)
dsdn_split(dsdn_sinks INCLUDE audit buckets/names join patterns rows validator/outbox "fallback/(admit|petition|shelf)" "publish/(genuine|journal|pool.*)"
           "files/(cipher|descriptor|format|output|output_attributes|output_content|unicode)")
dsdn_split(dsdn_exec EXCLUDE "exec/(image|matrix|qemu|vm|program.*|wasi/run)")
add_subdirectory(exec/filters)
target_link_libraries(dsdn_exec PRIVATE dsdn_filters)

# A library of its own, because libjose starts OpenSSL's random generator when it is loaded.  Only dsdn-s3 calls it, and `dsdn`, which has
# other parts of that daemon, must not load it.
pkg_check_modules(JOSE REQUIRED jose>=11)
list(JOIN JOSE_LINK_LIBRARIES "," jose_libraries)
add_library(dsdn_jwt STATIC s3/jwt.c)
target_link_libraries(dsdn_jwt PUBLIC dsdn_build dsdn_log PkgConfig::JANSSON
                               PRIVATE -Wl,--push-state,--as-needed,${jose_libraries},--pop-state OpenSSL::Crypto PkgConfig::SODIUM)
target_include_directories(dsdn_jwt SYSTEM PRIVATE ${JOSE_INCLUDE_DIRS})

# Runs the handlers of web apps, and so needs both.
file(GLOB handler_sources CONFIGURE_DEPENDS handler/*.c)
add_library(dsdn_handler STATIC ${handler_sources})
target_link_libraries(dsdn_handler PUBLIC dsdn_sinks dsdn_exec)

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
