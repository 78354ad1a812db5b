cmake_minimum_required(VERSION 4.4)
project(tickets LANGUAGES C)
find_package(dsdn REQUIRED)

dsdn_has_wasm_tools(has_tools)
if(has_tools)
  dsdn_add_catalogue(tickets tickets.c WASM)
else()
  message(WARNING "Only tickets.so is built. For tickets.wasm, install clang, lld, wasi-libc and libclang-rt-dev-wasm32, and run cmake again.")
endif()

# tickets.so has the same rules as native code, for a debugger.
dsdn_add_catalogue(native tickets.c)
set_target_properties(native PROPERTIES OUTPUT_NAME tickets)
