# The interpreter, for ledgers and for workloads.  A library of its own, because it needs wabt and C++.
find_package(wabt CONFIG REQUIRED) # its version file matches exact versions only
if(wabt_VERSION VERSION_LESS 1.0.32)
  message(FATAL_ERROR "wabt 1.0.32 or later is required; found ${wabt_VERSION}")
endif()
file(GLOB sources CONFIGURE_DEPENDS *.c *.cc)
add_library(dsdn_wasm STATIC ${sources})
target_link_libraries(dsdn_wasm PUBLIC dsdn_build dsdn_roles dsdn_log PRIVATE wabt::wabt Threads::Threads m)
# Floats are rounded after each operation and never joined; fast.c needs calls in tail position to be jumps, in every build.
set_source_files_properties(exact.c fast.c PROPERTIES COMPILE_OPTIONS
                            "-O2;-ffp-contract=off;-fno-fast-math;-fno-math-errno;-foptimize-sibling-calls")
set_source_files_properties(decode.cc PROPERTIES COMPILE_OPTIONS "-Wno-shadow;-Wno-conversion;-Wno-unused-parameter")
