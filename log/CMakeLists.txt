file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_log STATIC ${sources})
target_link_libraries(dsdn_log PUBLIC dsdn_build Threads::Threads
                               PRIVATE OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::ZSTD PkgConfig::JANSSON PkgConfig::LMDB)

# The back ends for signatures are chosen at run time; only these objects may hold instructions that some processors lack.
set(backends ed25519/portable.c ed25519/avx2.c ed25519/avx512f.c ed25519/avx512.c ed25519/neon.c)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  set(avx2 -mavx2 -mfma)
  set(avx512 ${avx2} -mavx512f -mavx512bw -mavx512dq -mavx512vl -mavx512ifma)
  set_property(SOURCE ed25519/avx2.c PROPERTY COMPILE_OPTIONS ${avx2})
  set_property(SOURCE ed25519/avx512f.c PROPERTY COMPILE_OPTIONS ${avx2} -mavx512f)
  set_property(SOURCE ed25519/avx512.c PROPERTY COMPILE_OPTIONS ${avx512})
endif()
if(DSDN_COVERAGE) # instrumented, their inlined functions would take minutes to compile
  set_property(SOURCE ${backends} PROPERTY COMPILE_DEFINITIONS DSDN_ED25519_CALLS)
  set_property(SOURCE ${backends} APPEND PROPERTY COMPILE_OPTIONS -fno-var-tracking)
endif()
# Checks of every shift and index make a signature take thirty times as long, and nearly every test has signatures.  So the
# library has its back ends without ASan and UBSan, and their own tests (test_ed25519, fuzz-signature) have them with both.
if(DSDN_SANITIZE)
  add_library(ed25519_checked OBJECT ${backends})
  target_link_libraries(ed25519_checked PRIVATE dsdn_build)
  target_compile_definitions(ed25519_checked PRIVATE DSDN_ED25519_CALLS)
  set_property(SOURCE ${backends} APPEND PROPERTY COMPILE_OPTIONS $<$<C_COMPILER_ID:GNU>:-fno-var-tracking>
                                                  $<$<STREQUAL:$<TARGET_PROPERTY:NAME>,dsdn_log>:-O2;-fno-sanitize=address;-fno-sanitize=undefined>)
endif()

# The back ends for SHA-256, likewise.
set(sha256_backends hash/shani.c hash/avx2.c hash/avx512.c hash/armv8.c)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  set_property(SOURCE hash/shani.c PROPERTY COMPILE_OPTIONS -msha)
  set_property(SOURCE hash/avx2.c PROPERTY COMPILE_OPTIONS -mavx2)
  set_property(SOURCE hash/avx512.c PROPERTY COMPILE_OPTIONS -mavx512f -mavx512bw -mavx512dq -mavx512vl)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  set_property(SOURCE hash/armv8.c PROPERTY COMPILE_OPTIONS -march=armv8-a+crypto)
endif()
if(CMAKE_C_COMPILER_ID MATCHES "Clang") # a loop that instrumentation keeps from being unrolled is no fault
  set_property(SOURCE ${sha256_backends} APPEND PROPERTY COMPILE_OPTIONS -Wno-pass-failed)
endif()
if(DSDN_SANITIZE) # They have UBSan only in test_hash.  Optimised, the checked kernels would take half a minute to compile.
  add_library(sha256_checked OBJECT ${sha256_backends})
  target_link_libraries(sha256_checked PRIVATE dsdn_build)
  target_compile_options(sha256_checked PRIVATE -O0)
  set_property(SOURCE ${sha256_backends} APPEND PROPERTY COMPILE_OPTIONS
               $<$<STREQUAL:$<TARGET_PROPERTY:NAME>,dsdn_log>:-O2;-fno-sanitize=undefined>)
endif()
