# The preset `replay`: dsdn-replay without servers, peers and SQLite.  An auditor has to trust the engine (log/, statemachine/, roles/),
# the interpreter (dsdn_exec) and the folders below, each without its subfolders.  The linker drops what nothing calls.
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44.2)

set(folders
    net net/download
    adapters adapters/avail adapters/celestia adapters/celestia/verify adapters/days adapters/days/read adapters/tickets
    sinks/audit sinks/patterns
    views views/lists views/modules views/reports views/statement views/tiers views/words
    audit audit/* audit/questions/rows audit/saved/files verifier/page
    apps/cli apps/replay)
list(TRANSFORM folders APPEND /*.c OUTPUT_VARIABLE patterns)
list(APPEND patterns sinks/files/descriptor.c sinks/files/format.c sinks/files/output*.c sinks/join/signers.c sinks/validator/outbox.c)
list(APPEND patterns services/host/p2p/proof_files.c)
list(TRANSFORM patterns PREPEND ${PROJECT_SOURCE_DIR}/)
file(GLOB sources CONFIGURE_DEPENDS ${patterns})

add_library(dsdn_audit STATIC ${sources})
dsdn_embed(dsdn_audit ../../../views/reports/report_page.html page_html)
target_link_libraries(dsdn_audit PUBLIC dsdn_exec dsdn_roles dsdn_statemachine dsdn_log OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::ZSTD
                                        PkgConfig::JANSSON PkgConfig::LMDB PkgConfig::CURL PkgConfig::UV)
target_link_libraries(dsdn_exec PRIVATE dsdn_audit) # for sinks/files and sinks/patterns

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
