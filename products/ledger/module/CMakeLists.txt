# Makes a catalogue of a ledger's WebAssembly module.  Every program that reads a log has it.
file(GLOB sources CONFIGURE_DEPENDS *.c)
add_library(dsdn_ledger_module STATIC ${sources})
target_link_libraries(dsdn_ledger_module PUBLIC dsdn_wasm PRIVATE PkgConfig::JANSSON)
# gcc would use string instructions, which take longer to start than the C library takes for a row or a page.
set_source_files_properties(host.c instance.c rows.c PROPERTIES COMPILE_OPTIONS -fno-builtin-memset)
