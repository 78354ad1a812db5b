add_compile_options(${DSDN_UPPER_LAYER})

file(GLOB sources CONFIGURE_DEPENDS service/*.c)
add_library(dsdn_service_ledger STATIC ${sources})
target_link_libraries(dsdn_service_ledger PUBLIC dsdn_service_sequencer PRIVATE PkgConfig::LMDB)
dsdn_embed(dsdn_service_ledger ../../sdks/node/ledger.js ledger_client_js)
