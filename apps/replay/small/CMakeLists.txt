# The preset `replay`: dsdn-replay without servers, peers and SQLite.  This file is the whole list of what it has beyond the engine
# (log/, statemachine/, roles/), which is what an auditor has to trust.
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44.2)

set(patterns
    net/clock.c net/download.c net/http.c net/http_policy.c net/http_rate.c net/lines.c net/span.c net/url.c net/workers.c
    adapters/account.c adapters/da.c adapters/avail/*.c adapters/celestia/*.c adapters/p2p/ticket.c adapters/p2p/word.c
    adapters/days/checkpoints.c adapters/days/index.c adapters/days/mirror.c adapters/days/proof_archive.c
    adapters/days/proof_sections.c adapters/days/recent.c adapters/days/store.c
    sinks/audit/*.c sinks/files/descriptor.c sinks/files/format.c sinks/files/output*.c sinks/join/signers.c sinks/patterns/*.c sinks/validator/outbox.c
    services/host/p2p/proof_files.c views/*.c views/tiers/*.c verifier/capsule_page.c
    audit/*.c audit/*/*.c apps/cli/*.c apps/replay/*.c)
list(TRANSFORM patterns PREPEND ${PROJECT_SOURCE_DIR}/)
file(GLOB sources CONFIGURE_DEPENDS ${patterns})
list(FILTER sources EXCLUDE REGEX "/(celestia/head_socket|views/sqlite|derive/witnesses|heights/(ticket|peers|peer_votes|first_answer)|replay/(exporter|serve|main))\\.c$")

add_library(dsdn_audit STATIC ${sources})
dsdn_embed(dsdn_audit ../../../views/report_page.html page_html)
target_link_libraries(dsdn_audit PUBLIC dsdn_exec dsdn_roles dsdn_statemachine dsdn_log OpenSSL::Crypto PkgConfig::SODIUM PkgConfig::ZSTD
                                        PkgConfig::JANSSON PkgConfig::LMDB PkgConfig::CURL PkgConfig::UV)
target_link_libraries(dsdn_exec PRIVATE dsdn_audit) # for sinks/files and sinks/patterns

add_executable(dsdn-replay ../main.c left_out.c)
target_link_libraries(dsdn-replay PRIVATE dsdn_audit)
target_link_libraries(dsdn_audit PRIVATE dsdn_module ${CMAKE_DL_LIBS})
dsdn_loads_catalogues(dsdn-replay)
# Tickets are only recognised here.  The rest of that file needs the peer network.
set_source_files_properties(${PROJECT_SOURCE_DIR}/adapters/p2p/ticket.c PROPERTIES COMPILE_OPTIONS -ffunction-sections)
target_link_options(dsdn-replay PRIVATE LINKER:--gc-sections)
include(GNUInstallDirs)
install(TARGETS dsdn-replay RUNTIME)
install(FILES ${PROJECT_SOURCE_DIR}/docs/man/dsdn-replay.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
