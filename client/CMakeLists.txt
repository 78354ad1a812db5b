add_compile_options(${DSDN_UPPER_LAYER})

# Running other programs, which the client never does, and what goes with that.
set(tools file_content.c program_json.c subprocess.c tool.c words.c)
add_library(dsdn_tools STATIC ${tools})
target_link_libraries(dsdn_tools PUBLIC dsdn_views dsdn_sinks PRIVATE PkgConfig::JANSSON)

# The check for secrets.  It uses no other part of the client.
file(GLOB outgoing_sources CONFIGURE_DEPENDS outgoing/*.c)
add_library(dsdn_outgoing STATIC ${outgoing_sources})
target_link_libraries(dsdn_outgoing PUBLIC dsdn_tools dsdn_storage PRIVATE PkgConfig::SODIUM)

# The client (dsdn.h), to which storage and compute each add their operations.  `dsdn` and the simulator link it statically.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c money/*.c operator/*.c)
list(REMOVE_ITEM sources ${tools})
add_library(dsdn_client STATIC ${sources})
target_link_libraries(dsdn_client PUBLIC dsdn_outgoing dsdn_remote dsdn_compute PRIVATE PkgConfig::SODIUM)

# The development network of `dsdn dev`.
add_library(dsdn_dev STATIC dev/home.c dev/network.c)
target_link_libraries(dsdn_dev PUBLIC dsdn_client)
dsdn_embed(dsdn_dev ../scripts/dev-run.sh dev_run_script)

# The wallet of `dsdn`.
file(GLOB wallet_sources CONFIGURE_DEPENDS wallet/*.c)
add_library(dsdn_wallet STATIC ${wallet_sources})
target_link_libraries(dsdn_wallet PUBLIC dsdn_client)

# libdsdn-client.so has what the exported functions need.  The linker takes it from the static libraries.
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/shared/exports.map)
file(READ ${exports} text)
string(REGEX MATCHALL "dsdn_[a-z_]+" symbols "${text}")
list(TRANSFORM symbols PREPEND "LINKER:--undefined=")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${exports})
add_library(dsdn_client_shared SHARED shared/wabt_stub.c)
target_link_libraries(dsdn_client_shared PRIVATE dsdn_client)
target_link_options(dsdn_client_shared PRIVATE ${symbols} LINKER:--version-script=${exports},--as-needed)
if(NOT DSDN_SANITIZE) # a sanitizer's runtime is in the program
  target_link_options(dsdn_client_shared PRIVATE LINKER:--no-undefined)
endif()
set_target_properties(dsdn_client_shared PROPERTIES OUTPUT_NAME dsdn-client VERSION 1.0.0 SOVERSION 1 EXPORT_NAME client LINK_DEPENDS ${exports}
                                                    LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

add_library(dsdn::client ALIAS dsdn_client_shared)
target_include_directories(dsdn_client_shared INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
