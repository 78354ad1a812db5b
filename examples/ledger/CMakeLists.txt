cmake_minimum_required(VERSION 3.22)
project(tickets LANGUAGES C)
find_package(dsdn REQUIRED)
dsdn_add_catalogue(tickets tickets.c WASM)

# tickets.so has the same rules as native code, for a debugger.
dsdn_add_catalogue(native tickets.c)
set_target_properties(native PROPERTIES OUTPUT_NAME tickets)
