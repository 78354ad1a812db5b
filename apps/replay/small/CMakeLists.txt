# The preset `replay`: dsdn-replay without servers, peers and SQLite.  An auditor has to trust the engine (log/, statemachine/, roles/),
# the interpreter (sinks/wasm/), products/ledger/module/ and the folders below, each without its subfolders.
# The linker drops what nothing calls.
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44.2)

set(folders
    net net/download
    adapters adapters/avail adapters/celestia adapters/celestia/verify adapters/days adapters/days/read adapters/tickets
    sinks/audit sinks/join sinks/output sinks/validator
    views views/lists views/modules views/reports views/statement views/tiers views/words
    products/audit products/audit/* products/audit/questions/rows products/audit/saved/files products/audit/browser/page
    products/compute/audit products/compute/wasi products/compute/workload products/storage/patterns
    apps/cli apps/replay)
list(TRANSFORM folders APPEND /*.c OUTPUT_VARIABLE patterns)
list(TRANSFORM patterns PREPEND ${PROJECT_SOURCE_DIR}/)
file(GLOB sources CONFIGURE_DEPENDS ${patterns})
list(FILTER sources EXCLUDE REGEX "/audit/browser/[^/]*$")

add_library(dsdn_audit STATIC ${sources})
dsdn_embed(dsdn_audit ../../../views/reports/report_page.html page_html)
dsdn_embed(dsdn_audit ../../../products/compute/wasi/adapter.wasm dsdn_wasi_adapter_module)
target_link_libraries(dsdn_audit PUBLIC dsdn_ledger_module dsdn_roles dsdn_statemachine dsdn_log OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::ZSTD
                                        PkgConfig::JANSSON PkgConfig::LMDB PkgConfig::CURL PkgConfig::UV)

add_executable(dsdn-replay left_out.c) # main comes from the library
target_link_libraries(dsdn-replay PRIVATE dsdn_audit)
target_link_libraries(dsdn_audit PRIVATE dsdn_module ${CMAKE_DL_LIBS})
dsdn_loads_catalogues(dsdn-replay)
# A file may have functions that need the rest of the tree, if nothing here calls them: tickets, for example, are only recognised.
target_compile_options(dsdn_audit PRIVATE -ffunction-sections)
target_link_options(dsdn-replay PRIVATE LINKER:--gc-sections)
include(GNUInstallDirs)
install(TARGETS dsdn-replay RUNTIME)
install(FILES ${PROJECT_SOURCE_DIR}/docs/man/dsdn-replay.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
