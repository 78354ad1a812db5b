# Workloads in WebAssembly, which an auditor runs again.
file(GLOB sources CONFIGURE_DEPENDS workload/*.c wasi/*.c)
add_library(dsdn_workload STATIC ${sources})
dsdn_embed(dsdn_workload wasi/adapter.wasm dsdn_wasi_adapter_module)
target_link_libraries(dsdn_workload PUBLIC dsdn_wasm dsdn_patterns PRIVATE PkgConfig::JANSSON PkgConfig::ZSTD)

# The other runtimes, images and services.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS runtimes/*.c images/*.c service/*.c gateway/*.c)
add_library(dsdn_compute STATIC ${sources})
target_link_libraries(dsdn_compute PUBLIC dsdn_workload dsdn_storage
                                   PRIVATE dsdn_filters PkgConfig::JANSSON PkgConfig::SODIUM PkgConfig::ZSTD Threads::Threads m ${CMAKE_DL_LIBS})
set_source_files_properties(runtimes/matrix/avx2.c runtimes/matrix/portable.c PROPERTIES COMPILE_OPTIONS -O3)

# Runs the handlers of web apps.
file(GLOB sources CONFIGURE_DEPENDS handler/*.c)
add_library(dsdn_handler STATIC ${sources})
target_link_libraries(dsdn_handler PUBLIC dsdn_compute)

# What dsdn-replay gets through products/audit/optional.h.
file(GLOB sources CONFIGURE_DEPENDS audit/*.c)
add_library(dsdn_compute_audit STATIC ${sources})
target_link_libraries(dsdn_compute_audit PUBLIC dsdn_audit dsdn_workload)

file(GLOB sources CONFIGURE_DEPENDS node/*.c)
target_sources(dsdn_service_node PRIVATE ${sources})
